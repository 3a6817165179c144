package backends

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// Path returns the path to the connect URI u of a service.
func (d *Dialer) Path(c *conf.Service, u conf.URI) (*dialer.Path, error) { return d.path(c, u, true) }

// path implements Path. It offers our client certificate only if isBackend is set, and so not to the target of a
// redirect.
func (d *Dialer) path(c *conf.Service, u conf.URI, isBackend bool) (*dialer.Path, error) {
	p, carrier := &dialer.Path{Proxy: d.proxyFor(c, u).to(u.Authority())}, c.Carrier(u)
	switch {
	case carrier.URI.Scheme == "udp":
		p.Network = dialer.UDP
	case carrier.Datagrams:
		p.Network = dialer.DatagramStream
	case carrier.TLS:
		config, err := d.config(c)
		if err != nil {
			return nil, err
		}
		if config.ServerName = u.Host; !isBackend {
			config.GetClientCertificate = nil
		}
		if u.IsGRPC() {
			config.NextProtos = []string{"h2"}
		}
		pin(config, c, u)
		p.UseTLS(config, d.Stores.Roots, c.BackendTLSTimeout())
	}
	if d.At(c, u).Scheme == "pipe" {
		return p, nil
	}
	addrs, err := c.ConnectOptions.SourceAddrs(conf.SystemResolver{})
	if err != nil {
		return nil, fmt.Errorf("kz:connect.source: %w", err)
	}
	if len(addrs) > 0 {
		p.Sources = &engine.Sources{Addrs: addrs}
	}
	return p, nil
}

// config returns the TLS configuration for the backends of a service, without the trusted roots; see
// [trust.Stores.Roots]. A backend that asks for a client certificate gets one from the key store. TLS sessions are
// resumed, since a proxy connects for each client.
func (d *Dialer) config(c *conf.Service) (*tls.Config, error) {
	return d.configOf(c, c.ConnectOptions.TLS)
}

func (d *Dialer) configOf(c *conf.Service, o conf.TLSOptions) (*tls.Config, error) {
	t := d.Stores.Config(c, o)
	t.ClientSessionCache = tls.NewLRUClientSessionCache(0)
	t.GetClientCertificate = d.Stores.CertificateFor
	return t, d.Stores.OpenTrust()
}

// withServerName returns a copy of config with host as the server name.
func withServerName(config *tls.Config, host string) *tls.Config {
	c := config.Clone()
	c.ServerName = host
	return c
}

// DialContext is a blocking dial for callers outside the event loops. The connection runs on a random loop.
func (d *Dialer) DialContext(ctx context.Context, to session.DialInfo) (net.Conn, error) {
	conn, err := dialer.DialContext(ctx, d.Engine.Loop(rand.IntN(d.Engine.NumLoops())), to)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" && ctx.Err() == nil && !upstream.IsDropped(err) {
		d.Names.Unreachable(to.Addr.Addr()) // The engine itself reports a dial that hangs.
	}
	return conn, err
}

// Dialing returns the WebSocket options for the backend u of c, which follow up to the given number of redirects. It
// returns nil if u is not a WebSocket URI. It is called while the generation is built.
func (d *Dialer) Dialing(u conf.URI, c *conf.Service, redirects int) *session.Dialing {
	how, log := d.dialing(u, c, redirects), d.Log
	if how != nil {
		how.OnDeflatePause = func(reason string) {
			log.Warn("backend dialed again without compression", "event", "backend.compression_paused", "uri", u.String(), "reason", reason,
				"effect", "WebSockets with resumption or handover get no compression until a reload",
				"remedy", "have the backend accept server_no_context_takeover, or set <kz:ws.compression> to disabled")
		}
	}
	return how
}

// dialing is Dialing without the warning about compression, which the target of a redirect does not need.
func (d *Dialer) dialing(u conf.URI, c *conf.Service, redirects int) *session.Dialing {
	if u.Scheme != "ws" && u.Scheme != "wss" {
		return nil
	}
	target := u.Path
	if u.Query != "" {
		target += "?" + u.Query
	}
	how := &session.Dialing{Host: u.Authority(), OwnHost: !c.SendsPublicHost(u), Target: target, Inactivity: c.ConnectOptions.InactivityTimeout, Emulated: u.Emulated}
	if redirects > 0 && !c.ConnectOptions.ProxyProtocol { // The redirect's target would not get the PROXY protocol header.
		how.Redirected = func(w *session.Worker, responder netip.AddrPort, location string, then func(session.DialInfo, *session.Dialing)) {
			d.Tasks.Go(func() {
				to, next := d.redirected(u, responder, location, c, redirects-1)
				w.Loop.Post(func() { then(to, next) })
			})
		}
	}
	return how
}
