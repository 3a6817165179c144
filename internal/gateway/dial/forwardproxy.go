package dial

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A forwardProxy is an HTTP proxy that is asked for connections by CONNECT (RFC 9110 §9.3.6).
type forwardProxy struct {
	at   conf.URI // tcp
	user *url.Userinfo
}

// proxyTo is the proxy on the way to a meeting place; nil for none.
func proxyTo(m *conf.Meeting) (_ *forwardProxy, err error) {
	u := m.Proxy
	if u == nil && !m.Direct {
		if u, err = http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: session.Proto(m.Place.Secure()), Host: m.Place.Authority()}}); err != nil {
			return nil, errors.New("HTTPS_PROXY or HTTP_PROXY is not a URL; use http://host:port")
		}
	}
	if u == nil {
		return nil, nil
	}
	at, err := conf.ParseURI("tcp://" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
	if err != nil || u.Scheme != "http" {
		return nil, fmt.Errorf("the proxy %s from the environment is not a plain HTTP proxy; set one in <kz:reverse.proxy>, or add %s to NO_PROXY", u.Redacted(), m.Place.Host)
	}
	return &forwardProxy{at, u.User}, nil
}

// request asks for a connection to a host and port. The proxy looks the name up: its rules are likely to name it.
func (p *forwardProxy) request(address string) []byte {
	head := http1.AppendField([]byte("CONNECT "+address+" HTTP/1.1\r\n"), "Host", address)
	head = http1.AppendField(head, "User-Agent", http1.Agent)
	if p.user != nil {
		password, _ := p.user.Password()
		head = http1.AppendField(head, "Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(p.user.Username()+":"+password)))
	}
	return append(head, "\r\n"...)
}

// answered reports whether read is the whole answer, and what is wrong with it. Our protocols begin with the client, so
// nothing follows.
func (p *forwardProxy) answered(read []byte) (whole bool, err error) {
	var r http1.Response
	switch n, err := r.ParseLoose(read); {
	case err != nil:
		return true, fmt.Errorf("the proxy %s sent an invalid response to CONNECT: %w", p.at.Authority(), err)
	case n == 0 && len(read) < 64<<10:
		return false, nil
	case n == 0:
		return true, fmt.Errorf("the response of the proxy %s to CONNECT is too long", p.at.Authority())
	case r.Status == http.StatusProxyAuthRequired:
		return true, fmt.Errorf("the proxy %s returned 407: credentials are missing or wrong; put user:password@ before the host in <kz:reverse.proxy>", p.at.Authority())
	case r.Status/100 != 2:
		return true, fmt.Errorf("the proxy %s refused CONNECT with %d %.64s; allow the host and port of the tunnel endpoint on the proxy", p.at.Authority(), r.Status, r.Reason)
	}
	return true, nil
}

// ask does so for an owner that blocks.
func (p *forwardProxy) ask(socket net.Conn, address string) error {
	if _, err := socket.Write(p.request(address)); err != nil {
		return err
	}
	var read []byte
	for more := make([]byte, 512); ; {
		n, err := socket.Read(more)
		if err != nil {
			return err
		}
		read = append(read, more[:n]...)
		if whole, err := p.answered(read); whole {
			return err
		}
	}
}

// under is over, which may be nil, on a connection to the proxy that leads to a host and port.
func (p *forwardProxy) under(over session.TLS, address string) session.TLS {
	if over == nil {
		over = holding(nil, nil)
	}
	return func(open func(session.Transport) session.Handler) func(session.Transport) session.Handler {
		return func(t session.Transport) session.Handler {
			t.Write(p.request(address))
			return &asking{Handler: over(open)(t), proxy: p, t: t}
		}
	}
}

// An asking handles a connection to a proxy until that has answered. Its Handler is that of the time after.
type asking struct {
	session.Handler
	proxy *forwardProxy
	t     session.Transport
	read  []byte
	fault error
}

// Data implements [session.Handler].
func (a *asking) Data(p []byte) {
	a.read = append(a.read, p...)
	switch whole, err := a.proxy.answered(a.read); {
	case err != nil:
		a.fail(err)
	case whole:
		a.t.SetHandler(a.Handler)
		a.Handler.(engine.Connected).Connected()
	}
}

func (a *asking) fail(err error) {
	a.fault = err
	a.t.Abort()
}

// EOF implements [session.Handler].
func (a *asking) EOF() { a.fail(io.ErrUnexpectedEOF) }

// Closed implements [session.Handler].
func (a *asking) Closed(err error) { a.Handler.Closed(cmp.Or(a.fault, err)) }
