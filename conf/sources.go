package conf

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

const (
	sourceOption = "kz:connect.source"
	// maxLoopbackSources bounds the addresses that a network within 127.0.0.0/8 stands for.
	maxLoopbackSources = 256
)

// checkSources refuses what can never be the source of a connection.
func (l *loader) checkSources(n *node, s settings, o *ConnectOptions) {
	o.SourcesPos = s.pos(sourceOption)
	for _, p := range o.Sources {
		if a := p.Addr(); a.IsMulticast() || a.IsLinkLocalUnicast() || a.IsUnspecified() && p.IsSingleIP() {
			l.errorf(o.SourcesPos, "KZ-16", "%s: <%s> %s cannot be the source of a connection to a backend; name addresses of this host, such as 10.0.0.5,10.0.0.6, or their network", l.service(n), sourceOption, networkText(p))
		}
	}
}

// SourceAddrs returns the addresses that kz:connect.source stands for on this host; none if the option is not set.
func (o *ConnectOptions) SourceAddrs(r Resolver) ([]netip.Addr, error) {
	if len(o.Sources) == 0 {
		return nil, nil
	}
	h, err := newHost(r)
	if err != nil {
		return nil, err
	}
	return h.sources(o.Sources...), nil
}

// sources expands networks. A single address stands for itself, and a network for this host's addresses within it.
func (h *host) sources(networks ...netip.Prefix) (list []netip.Addr) {
	for _, p := range networks {
		switch {
		case p.IsSingleIP():
			list = append(list, p.Addr())
		case p.Addr().IsLoopback(): // all of them are local, though no interface lists them
			for a, n := p.Addr(), 0; p.Contains(a) && n < maxLoopbackSources; a, n = a.Next(), n+1 {
				if a != netip.AddrFrom4([4]byte{127}) {
					list = append(list, a)
				}
			}
		default:
			for _, a := range h.addrs {
				if p.Contains(a) && !a.IsLinkLocalUnicast() {
					list = append(list, a)
				}
			}
		}
	}
	return resolver.IPv4First(list)
}

// checkSources holds kz:connect.source of a service against this host.
func (h *host) checkSources(rep *report, s *Service) {
	o := &s.ConnectOptions
	if len(o.Sources) == 0 || len(s.Connects) == 0 {
		return
	}
	for _, p := range o.Sources {
		switch {
		case !p.IsSingleIP() && len(h.sources(p)) == 0:
			rep.errorf(o.SourcesPos, "B-4", "service %q: <%s>: this host has no address in %s; add addresses to an interface, or name some of: %s", shown(s.Name), sourceOption, p, addrList(h.addrs))
		case !p.IsSingleIP() || h.local(p.Addr()):
		case h.r.OpensMissing(p.Addr()):
			rep.warnf(o.SourcesPos, "B-4", "service %q: <%s>: %s is not an address of this host now; connections from it fail until it is", shown(s.Name), sourceOption, p.Addr())
		default:
			rep.errorf(o.SourcesPos, "B-4", "service %q: <%s>: %s is not an address of this host; add it to an interface, or name some of: %s", shown(s.Name), sourceOption, p.Addr(), addrList(h.addrs))
		}
	}
	sources := h.sources(o.Sources...)
	for _, u := range s.Connects {
		to, literal := s.Carrier(u).URI.Addr()
		reaches := func(from netip.Addr) bool {
			return from.Is4() == to.Unmap().Is4() && (!from.IsLoopback() || to.IsLoopback())
		}
		if literal && len(sources) > 0 && !slices.ContainsFunc(sources, reaches) {
			rep.warnf(o.SourcesPos, "B-4", "service %q: no address in <%s> reaches %s, so the system chooses one; add an address of the backend's IP version that is not a loopback address", shown(s.Name), sourceOption, to)
		}
	}
}

// networkText writes a single address without its length.
func networkText(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}
