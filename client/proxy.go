package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"golang.org/x/net/proxy"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A route describes how to reach the URL to: through the proxy via, or directly if via is nil.
type route struct {
	to, via *url.URL
}

// route selects the proxy, as net/http does for a request to the same host.
func (d *dialer) route(ctx context.Context, u *url.URL) (route, error) {
	if d.o.Proxy == nil {
		return route{to: u}, nil
	}
	r := &http.Request{Method: http.MethodGet, URL: webURL(u), Host: u.Host, Header: d.header.Clone()}
	via, err := d.o.Proxy(r.WithContext(ctx))
	if err != nil {
		return route{}, fmt.Errorf("%w for %s: %w", ErrProxy, u.Host, err)
	}
	return route{u, via}, nil
}

// firstHop returns the host to dial.
func (w route) firstHop() *url.URL { return cmp.Or(w.via, w.to) }

// describe names the target for an error message; addr is the address of the first hop.
func (w route) describe(addr netip.Addr) string {
	if w.via == nil {
		return addr.String()
	}
	return w.to.Host + " through proxy " + w.via.Host
}

// wrapError marks err, which occurred before the proxy tunnel was established, as an [ErrProxy]. It returns err
// unchanged if the route has no proxy.
func (w route) wrapError(err error) error {
	if w.via == nil || err == nil {
		return err
	}
	return fmt.Errorf("%w %s: %w", ErrProxy, w.via.Host, err)
}

// tunnel requests a tunnel from the proxy at the other end of c. It closes c on error.
func (d *dialer) tunnel(ctx context.Context, c net.Conn, w route) (net.Conn, error) {
	target := net.JoinHostPort(w.to.Hostname(), port(w.to))
	switch w.via.Scheme {
	case "socks5", "socks5h":
		return socks(ctx, c, w.via, target)
	case "https":
		cfg := d.o.TLS.Clone()
		if cfg != nil {
			cfg.ServerName = "" // the configured name is the gateway's, not the proxy's
		}
		secure, err := encrypt(ctx, c, cfg, w.via.Hostname())
		if err != nil {
			return nil, err
		}
		c = secure
	case "http":
	default:
		c.Close()
		return nil, fmt.Errorf("scheme %q is not http, https or socks5", w.via.Scheme)
	}
	release := bound(ctx, c)
	err := connect(c, target, w.via.User)
	if late := release(); late != nil {
		err = late
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// connect requests a tunnel from an HTTP proxy (RFC 9110 §9.3.6).
func connect(c net.Conn, target string, user *url.Userinfo) error {
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target, Header: http.Header{}}
	if user != nil {
		req.Header.Set("Proxy-Authorization", basic(user))
	}
	if err := req.Write(c); err != nil {
		return err
	}
	var r http1.Response
	rest, err := readHead(c, &r)
	switch {
	case err != nil:
		return err
	case r.Status/100 != 2:
		return newAnswer(&r).refusal(time.Now())
	case len(rest) > 0:
		return errors.New("the host speaks before it was asked")
	}
	return nil
}

// socks requests a tunnel from a SOCKS5 proxy (RFC 1928).
func socks(ctx context.Context, c net.Conn, via *url.URL, target string) (net.Conn, error) {
	var auth *proxy.Auth
	if via.User != nil {
		password, _ := via.User.Password()
		auth = &proxy.Auth{User: via.User.Username(), Password: password}
	}
	s, err := proxy.SOCKS5("tcp", via.Host, auth, connected{c})
	if err != nil {
		c.Close()
		return nil, err
	}
	return s.(proxy.ContextDialer).DialContext(ctx, "tcp", target)
}

// connected is a dialer that returns an existing connection.
type connected struct{ c net.Conn }

func (d connected) Dial(string, string) (net.Conn, error) { return d.c, nil }

func (d connected) DialContext(context.Context, string, string) (net.Conn, error) { return d.c, nil }
