package backends

import (
	"log/slog"
	"net/netip"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// A Dialer resolves and dials the backends of one generation. It is safe for any goroutine once the generation is
// built.
type Dialer struct {
	Log    *slog.Logger
	Tasks  *tasks.Group
	Stores *trust.Stores
	Names  *resolver.Resolver
	Engine *engine.Engine // Engine runs the dials of callers outside the event loops.

	proxies map[string]*forwardProxy  // proxies has the forward proxies, by the host and port of a rendezvous URI.
	held    map[string]*resolver.Name // held has the backend host names that are pinned in the DNS cache; see Addrs.
}

// At returns the URI that is actually dialed for a connect URI: that of a forward proxy if there is one, and otherwise
// that of the underlying transport.
func (d *Dialer) At(c *conf.Service, connect conf.URI) conf.URI {
	if p := d.proxyFor(c, connect); p != nil {
		return p.at
	}
	return c.Carrier(connect).URI
}

// Addrs returns a non-blocking function that gives the current addresses to dial for a connect URI. Addrs is called
// while the generation is built, and resolves a host name once. The name stays in the DNS cache until Close.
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
	return func() []netip.AddrPort { return conf.WithPort(n.Addrs(), u.Port) }
}

// Close unpins the backends' host names in the DNS cache, which may then evict those that no other configuration uses.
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
	ctx, cancel := runclock.WithTimeout(d.Tasks.Ctx, resolver.NewNameTimeout)
	defer cancel()
	addrs, _ := d.Names.Lookup(ctx, u.Host) // Without addresses, the client gets an error.
	return conf.WithPort(addrs, u.Port)
}

// fixedAddrs returns the addresses of a URI that needs no DNS lookup: a pipe, a Unix socket, an IP address or a network
// interface. ok is false for a host name.
func fixedAddrs(u conf.URI) (addrs []netip.AddrPort, ok bool) {
	switch ip, literal := u.Addr(); {
	case u.Scheme == "pipe":
		return []netip.AddrPort{engine.PipeAddr(u.Host)}, true
	case u.Socket != "":
		return []netip.AddrPort{unixsock.Addr(u.Socket)}, true
	case literal:
		return conf.WithPort([]netip.Addr{ip}, u.Port), true
	case u.Iface != "":
		addrs, _ = u.Resolve(conf.SystemResolver{}) // Without addresses, clients get an error.
		return addrs, true
	}
	return nil, false
}

// Address returns the address of a host, which may be a name. If the name is not resolved yet, it reports false and
// starts a lookup.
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
