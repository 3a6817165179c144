package dial

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/failover"
)

// Elsewhere connects to where an http back end of c redirects us. Our certificate is for the back
// end alone.
func (d *Dialer) Elsewhere(c *conf.Service) func(context.Context, string, bool) (net.Conn, error) {
	return func(ctx context.Context, address string, secure bool) (net.Conn, error) {
		sources, err := sourcesOf(c)
		if err != nil {
			return nil, err
		}
		dialer := &failover.Dialer{Timeout: session.DialTimeout, Resolver: d.Names}
		dialer.Connect = func(ctx context.Context, addr netip.AddrPort) (net.Conn, error) {
			return d.dialFrom(ctx, sources, "tcp", addr)
		}
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil || !secure {
			return conn, err
		}
		config, err := d.config(c)
		if err != nil {
			conn.Close()
			return nil, err
		}
		config.ServerName, _, _ = net.SplitHostPort(address)
		config.RootCAs, config.GetClientCertificate = d.Stores.Roots(), nil
		ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
		defer cancel()
		over := tls.Client(conn, config)
		if err := over.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, err
		}
		return over, nil
	}
}

// redirected finds where a ws back end sends us, and how to speak there; nil when that is no
// WebSocket or cannot be resolved. It may block.
func (d *Dialer) redirected(from conf.URI, location string, c *conf.Service, redirects int) (addr netip.AddrPort, to *session.Dialing) {
	base, err := url.Parse(from.String())
	if err != nil {
		return addr, nil
	}
	next, err := base.Parse(location)
	if err != nil {
		return addr, nil
	}
	next.Fragment = ""
	if scheme, ok := strings.CutPrefix(next.Scheme, "http"); ok {
		next.Scheme = "ws" + scheme
	}
	u, err := conf.ParseURI(next.String())
	if err != nil {
		return addr, nil
	}
	away := u.Authority() != from.Authority()
	if away {
		own := *c
		own.ConnectOptions.Transports = nil // they lead to the first back end
		c = &own
	}
	u.Emulated = from.Emulated
	over, config, err := d.TLSTo(u, c)
	if away && config != nil {
		config.GetClientCertificate = nil // it is for the first back end
	}
	if addrs := d.resolve(c, u); err == nil && len(addrs) > 0 {
		return addrs[0], d.Dialing(u, c, over, redirects)
	}
	return addr, nil
}

// PageElsewhere finds how to reach where an http.proxy's back end redirects us. Our certificate is for
// the back end alone.
func (d *Dialer) PageElsewhere(c *conf.Service) func(*session.Worker, *url.URL, func([]netip.AddrPort, session.TLS, error)) {
	return func(w *session.Worker, to *url.URL, then func([]netip.AddrPort, session.TLS, error)) {
		at := to.String()
		d.Tasks.Go(func() {
			own := *c
			own.ConnectOptions.Transports = nil // they lead to the back end
			var addrs []netip.AddrPort
			var over session.TLS
			u, err := conf.ParseURI(at)
			if err == nil {
				config, failed := d.config(&own)
				if err = failed; err == nil && u.Secure() {
					config = named(config, u.Host)
					config.GetClientCertificate = nil
					over = tlsClient(config, d.Stores.Roots, nil)
				}
				addrs = d.resolve(&own, u)
			}
			if err == nil {
				over, err = fromSources(c, over)
			}
			w.Loop.Post(func() { then(addrs, over, err) })
		})
	}
}
