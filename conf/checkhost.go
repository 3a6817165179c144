package conf

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A host answers whether addresses are local.
type host struct {
	r     Resolver
	addrs []netip.Addr
}

// remembered asks for each name once: a name server that does not answer costs
// its time once.
type remembered struct {
	Resolver
	hosts map[string]answer
}

type answer struct {
	addrs []netip.Addr
	err   error
}

func (r remembered) LookupHost(name string) ([]netip.Addr, error) {
	a, ok := r.hosts[name]
	if !ok {
		a.addrs, a.err = r.Resolver.LookupHost(name)
		r.hosts[name] = a
	}
	return a.addrs, a.err
}

// Remembered asks r for each name once. It is not safe for several goroutines.
func Remembered(r Resolver) Resolver { return remembered{r, make(map[string]answer)} }

// withCache returns r for the names of other hosts, for which a silent name server must not delay each step of a start.
func withCache(r Resolver) Resolver {
	switch r := r.(type) {
	case remembered:
		return withCache(r.Resolver)
	case *recorder:
		return partnerRecorder{r}
	case SystemResolver:
		return cachedResolver{}
	}
	return r
}

type cachedResolver struct{ SystemResolver }

func (cachedResolver) LookupHost(name string) ([]netip.Addr, error) {
	addrs, settled := resolver.Default.Cached(name)
	if !settled {
		resolver.Default.Prepare(name)
		addrs, _ = resolver.Default.Cached(name)
	}
	return addrs, nil
}

func newHost(r Resolver) (*host, error) {
	r = Remembered(r)
	ifs, err := r.Interfaces()
	if err != nil {
		return nil, err
	}
	h := &host{r: r}
	for _, i := range ifs {
		h.addrs = append(h.addrs, i.Addrs...)
	}
	return h, nil
}

func (h *host) local(a netip.Addr) bool {
	return a.IsUnspecified() || a.IsLoopback() || slices.ContainsFunc(h.addrs, func(x netip.Addr) bool {
		return x.Unmap().WithZone("") == a.Unmap().WithZone("")
	})
}

// reached returns a function for the addresses at which an accept of c is open: one of
// a name or an interface, all of a wildcard.
func (h *host) reached(c *Cluster) func(name, iface string) []netip.Addr {
	return func(name, iface string) []netip.Addr {
		at, err := c.AcceptAddr(URI{Host: name, Iface: iface}, h.r)
		if err != nil {
			return nil // checkCluster says so
		}
		if !at.IsUnspecified() {
			return []netip.Addr{at}
		}
		return keep(h.addrs, func(a netip.Addr) bool { return at.Is6() || a.Is4() })
	}
}

// every gives all addresses of a host, none when it cannot be resolved.
func (h *host) every(name, iface string) []netip.Addr {
	addrs, _ := resolve(h.r, name, iface)
	return addrs
}

func addrList(addrs []netip.Addr) string {
	var out []string
	for _, a := range addrs {
		out = append(out, a.String())
	}
	return orNone(list(out))
}

// CheckHost holds the configuration against this host: names resolve,
// addresses are local, interfaces exist, strangers cannot join (B-4, B-5, B-6,
// C-7, C-11, C-12, C-15, H-9, KZ-18, O-2). It opens no socket and may block on name
// servers.
func (c *Config) CheckHost(r Resolver) Diagnostics {
	rep := report{file: c.File}
	h, err := newHost(r)
	if err != nil {
		rep.errorf(Pos{}, "B-5", "cannot list the interfaces of this host: %v", err)
		return rep.list
	}
	for s := range c.Started {
		for _, a := range s.Accepts {
			h.checkAccept(&rep, s, a)
		}
		h.checkSources(&rep, s)
		checkUnixSockets(&rep, s)
	}
	h.checkZones(&rep, c)
	if c.Cluster != nil {
		h.checkCluster(&rep, c.Cluster)
	}
	return rep.done()
}

func (h *host) checkAccept(rep *report, s *Service, a *Accept) {
	addrs, err := a.Bind.Resolve(h.r)
	_, unknown := err.(*UnknownInterfaceError)
	switch {
	case unknown && a.Bind.Option == "":
		rep.errorf(a.Pos, "B-5", "service %q: accept %s: %v", shown(s.Name), a.URI, err)
		return
	case err != nil && a.Bind.Option != "":
		rep.errorf(a.Pos, "O-2", "service %q: accept %s: %s %s: %v", shown(s.Name), a.URI, a.Bind.Option, a.Bind.Socket(), err)
		return
	case err != nil:
		option := a.URI.Scheme + ".bind"
		if s.Type == ReverseType {
			option = placeBind
		}
		rep.errorf(a.Pos, "B-6", "service %q: accept %s: %v; correct the host, or bind the accept to a local address with %s", shown(s.Name), a.URI, err, option)
		return
	}
	for _, at := range addrs {
		switch {
		case h.local(at.Addr()) || at.Addr().IsMulticast() && a.URI.Scheme == "udp":
		case s.Type == "balancer" && a.Bind.Option == "":
			rep.warnf(a.Pos, "H-9", "balancer %q: %s resolves to %s, of which %s is not on this host; bind the accept to a local address with %s.bind", shown(s.Name), a.URI.Host, addrPorts(addrs), at.Addr(), nearestBind(a.URI))
		case h.r.OpensMissing(at.Addr()):
			rep.warnf(a.Pos, "B-4", "service %q: %s for %s is not an address of this host now; clients can connect there once it is", shown(s.Name), at, a.URI)
		case at.Addr().Is4() || a.Bind.Option != "":
			rep.errorf(a.Pos, "B-4", "service %q: cannot open %s for %s: %s is not an address of this host; set %s to one of: %s; if it comes later, allow that by 'sysctl net.%s.ip_nonlocal_bind=1'", shown(s.Name), at, a.URI, at.Addr(), bindOption(s, a), addrList(h.addrs), familyOf(at.Addr()))
		default:
			rep.warnf(a.Pos, "B-4", "service %q: %s for %s is not an address of this host and is skipped; set %s", shown(s.Name), at, a.URI, bindOption(s, a))
		}
	}
}

func nearestBind(u URI) string { return bindLayers[u.Scheme][0] }

// placeBind is the option that binds a meeting place.
const placeBind = "tcp.bind in <connect-options>"

func bindOption(s *Service, a *Accept) string {
	if s.Type == ReverseType {
		return placeBind
	}
	if a.Bind.Option != "" {
		return a.Bind.Option
	}
	if layers := bindLayers[a.URI.Scheme]; len(layers) > 0 {
		return layers[0] + ".bind"
	}
	return "the accept"
}

func addrPorts(addrs []netip.AddrPort) string {
	var out []netip.Addr
	for _, a := range addrs {
		out = append(out, a.Addr())
	}
	return addrList(out)
}

func (h *host) checkCluster(rep *report, c *Cluster) {
	if x := c.mostExposed(h.reached(c)); x.reach > c.mostExposed(written).reach {
		c.checkStrangers(rep, c.Pos, x, c.alone(c.addresses(h.reached(c)), h.every))
	}
	if cause, remedy := c.CheckLoopback(h.r); cause != "" {
		rep.warnf(c.Pos, "C-15", "%s; %s", cause, remedy)
	}
	for _, u := range c.Accepts {
		a, err := c.AcceptAddr(u, h.r)
		if _, unknown := err.(*UnknownInterfaceError); unknown {
			rep.errorf(c.Pos, "B-5", "cluster accept %s: %v", u, err)
			continue
		}
		if err != nil {
			rep.errorf(c.Pos, "C-11", "cluster accept %s: %v; correct the host", u, err)
			continue
		}
		if !h.local(a) && !h.r.OpensMissing(a) {
			rep.errorf(c.Pos, "C-7", "cluster accept %s: %s is not an address of this host (local addresses: %s); accept on one of them", u, a, addrList(h.addrs))
		}
	}
	for _, u := range c.Connects {
		addrs, err := resolve(h.r, u.Host, u.Iface)
		if err != nil && u.Scheme == "tcp" { // on Kubernetes the first members come before their name
			rep.warnf(c.Pos, "C-11", "cluster connect %s: %v; no member is discovered there until it resolves; correct the host if this persists", u, err)
			continue
		}
		if err != nil {
			rep.errorf(c.Pos, "C-11", "cluster connect %s: %v; correct the host", u, err)
			continue
		}
		group := len(keep(addrs, netip.Addr.IsMulticast))
		if _, literal := u.Addr(); u.Scheme == "udp" && addrs[0].IsMulticast() && !addrs[0].Is4() && !literal {
			rep.errorf(c.Pos, "C-12", "cluster connect %s: %s resolves to %s, and IPv6 multicast is not supported; use a group of 224.0.0.0/4", u, u.Host, addrs[0])
		}
		if u.Scheme == "udp" && group > 0 && group < len(addrs) {
			rep.errorf(c.Pos, "C-12", "cluster connect %s: %s resolves to multicast and unicast addresses (%s); use a name for one kind", u, u.Host, addrList(addrs))
		}
	}
}
