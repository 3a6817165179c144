// Package dial translates the configuration into what package dialer connects: the addresses of backends and of other
// members, and the paths to them. It also has the health probes.
package dial

import (
	"log/slog"
	"net/netip"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/trust"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// A Dialer knows how to reach the backends of one generation. Safe for any goroutine once that is built.
type Dialer struct {
	Log    *slog.Logger
	Tasks  *tasks.Group
	Stores *trust.Stores
	Names  *resolver.Resolver
	Engine *engine.Engine // its loops dial for goroutines that block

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
	ctx, cancel := runclock.WithTimeout(d.Tasks.Ctx, resolver.Patience)
	defer cancel()
	addrs, _ := d.Names.Lookup(ctx, u.Host) // without addresses the client is told so
	return withPort(addrs, u.Port)
}

// fixedAddrs returns the addresses of a pipe, a Unix socket, a literal or an interface of this host, and reports false for a host name.
func fixedAddrs(u conf.URI) (addrs []netip.AddrPort, ok bool) {
	switch ip, literal := u.Addr(); {
	case u.Scheme == "pipe":
		return []netip.AddrPort{engine.PipeAddr(u.Host)}, true
	case u.Socket != "":
		return []netip.AddrPort{unixsock.Addr(u.Socket)}, true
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
