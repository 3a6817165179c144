// Package dial connects to backends and to other members: it looks up their addresses, and speaks TLS and
// the PROXY protocol to them as the configuration says.
package dial

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/netip"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/httpadapter"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Dialer connects to the backends of one generation. Safe for any goroutine once that is built.
type Dialer struct {
	Log    *slog.Logger
	Tasks  *tasks.Group
	Stores *trust.Stores
	Names  *resolver.Resolver
	Pipes  func(netip.AddrPort) (net.Conn, error) // connects a pipe of this process
	// Reversed gives what connects to a pipe that leads through a tunnel, for a client or nobody; nil for other addresses.
	Reversed func(netip.AddrPort) func(ctx context.Context, client netip.AddrPort) (net.Conn, error)

	proxies map[string]*forwardProxy  // by the host and port of a meeting place
	held    map[string]*resolver.Name // the host names of backends; see Addrs
}

// At is what is dialed for a connect URI of a service: what carries it, or a proxy on the way.
func (d *Dialer) At(c *conf.Service, connect conf.URI) conf.URI {
	if p := d.proxyFor(c, connect); p != nil {
		return p.at
	}
	return c.Carrier(connect).URI
}

// Addrs returns what gives the addresses of that on event loops, without waiting. It is called while the generation is
// built, and looks a host name up once. The name stays in the cache until Close.
func (d *Dialer) Addrs(c *conf.Service, connect conf.URI) func() []netip.AddrPort {
	u := d.At(c, connect)
	if fixed, ok := fixedAddrs(u); ok {
		return func() []netip.AddrPort { return fixed }
	}
	n := d.held[u.Host]
	if n == nil {
		if d.held == nil {
			d.held = make(map[string]*resolver.Name)
		}
		n = d.Names.Hold(u.Host)
		d.held[u.Host] = n
	}
	return func() []netip.AddrPort { return withPort(n.Addrs(), u.Port) }
}

// Close lets the cache forget the names of the backends that no other generation has.
func (d *Dialer) Close() {
	for _, n := range d.held {
		n.Release()
	}
	d.held = nil
}

// resolve returns the addresses of a URI that a backend has redirected to. It may block.
func (d *Dialer) resolve(c *conf.Service, to conf.URI) []netip.AddrPort {
	u := d.At(c, to)
	if fixed, ok := fixedAddrs(u); ok {
		return fixed
	}
	ctx, cancel := context.WithTimeout(d.Tasks.Ctx, resolver.Patience)
	defer cancel()
	addrs, _ := d.Names.Lookup(ctx, u.Host) // without addresses the client is told so
	return withPort(addrs, u.Port)
}

// fixedAddrs returns the addresses of a pipe, a literal or an interface of this host, and reports false for a host name.
func fixedAddrs(u conf.URI) (addrs []netip.AddrPort, ok bool) {
	switch ip, literal := u.Addr(); {
	case u.Scheme == "pipe":
		return []netip.AddrPort{engine.PipeAddr(u.Host)}, true
	case literal:
		return withPort([]netip.Addr{ip}, u.Port), true
	case u.Iface != "":
		addrs, _ = u.Resolve(conf.SystemResolver{}) // without addresses its clients are told so
		return addrs, true
	}
	return nil, false
}

func withPort(ips []netip.Addr, port int) (list []netip.AddrPort) {
	for _, ip := range ips {
		list = append(list, netip.AddrPortFrom(ip, uint16(port)))
	}
	return list
}

// TLSTo says how to put TLS over connections to u, behind the request to a proxy if there is one, and from which source
// addresses they come; nil when they are plain and the service names none.
func (d *Dialer) TLSTo(u conf.URI, c *conf.Service) (over session.TLS, config *tls.Config, err error) {
	if c.Carrier(u).TLS {
		if config, err = d.config(c); err != nil {
			return nil, nil, err
		}
		config = named(config, u.Host)
		over = tlsClient(config, d.Stores.Roots, nil)
	}
	if p := d.proxyFor(c, u); p != nil {
		over = p.under(over, u.Authority())
	}
	if d.At(c, u).Scheme != "pipe" {
		over, err = fromSources(c, over)
	}
	return over, config, err
}

// config is how the TLS backends of a service are spoken to, but for what is trusted: see
// [trust.Stores.Roots]. Those that ask for a certificate get one of the key store. Sessions are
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

// Connector connects a backend of a service for an owner that blocks, as far as it does for a client
// that says nothing. The head of the PROXY protocol names the client of a request; a probe has none.
func (d *Dialer) Connector(c *conf.Service, u conf.URI, config *tls.Config) func(context.Context, netip.AddrPort) (net.Conn, error) {
	network := "tcp"
	if c.Carrier(u).URI.Scheme == "udp" {
		network = "udp"
	}
	open := func(ctx context.Context, socket net.Conn) (net.Conn, error) {
		if p := d.proxyFor(c, u); p != nil {
			defer context.AfterFunc(ctx, func() { socket.Close() })()
			if err := p.ask(socket, u.Authority()); err != nil {
				return nil, err
			}
		}
		if c.ConnectOptions.ProxyProtocol {
			if _, err := socket.Write(RequestHead(ctx)); err != nil {
				return nil, err
			}
		}
		if config == nil {
			return socket, nil
		}
		now := config.Clone()
		now.RootCAs = d.Stores.Roots()
		over := tls.Client(socket, now)
		return over, over.HandshakeContext(ctx)
	}
	sources, sourcesErr := sourcesOf(c)
	return func(ctx context.Context, addr netip.AddrPort) (net.Conn, error) {
		if sourcesErr != nil {
			return nil, sourcesErr
		}
		socket, err := d.connect(ctx, sources, network, addr)
		if err != nil {
			return nil, err
		}
		c, err := open(ctx, socket)
		if err != nil {
			socket.Close()
		}
		return c, err
	}
}

// Dialing says how to speak to a ws backend of c, of which as many redirects are followed; nil
// for others.
func (d *Dialer) Dialing(u conf.URI, c *conf.Service, over session.TLS, redirects int) *session.Dialing {
	if u.Scheme != "ws" && u.Scheme != "wss" {
		return nil
	}
	target := u.Path
	if u.Query != "" {
		target += "?" + u.Query
	}
	how := &session.Dialing{Host: u.Authority(), Target: target, Inactivity: c.ConnectOptions.InactivityTimeout, TLS: over, Emulated: u.Emulated}
	if redirects > 0 && !c.ConnectOptions.ProxyProtocol { // the next one would miss its head
		how.Redirected = func(w *session.Worker, location string, then func(netip.AddrPort, *session.Dialing)) {
			d.Tasks.Go(func() {
				addr, to := d.redirected(u, location, c, redirects-1)
				w.Loop.Post(func() { then(addr, to) })
			})
		}
	}
	return how
}

// connect opens a connection to a backend for an owner that blocks.
func (d *Dialer) connect(ctx context.Context, sources *engine.Sources, network string, addr netip.AddrPort) (net.Conn, error) {
	if engine.PipeName(addr) == "" {
		return d.dialFrom(ctx, sources, network, addr)
	}
	if through := d.Reversed(addr); through != nil {
		client, _ := httpadapter.ClientOf(ctx)
		return through(ctx, client.Addr)
	}
	return d.Pipes(addr)
}

// Address gives the address of a host, which may be a name. One that is not yet
// known is looked up meanwhile.
func (d *Dialer) Address(host string, port uint16) (netip.AddrPort, bool) {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		var known bool
		if ip, known = d.Names.Next(host); !known {
			return netip.AddrPort{}, false
		}
	}
	return netip.AddrPortFrom(ip, port), true
}
