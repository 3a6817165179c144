package members

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// CheckPublicNames compares where the public names lead with the members. A name that leads to
// none of them is that of a load balancer in front, or of an address that members take turns to have.
func (m *Members) CheckPublicNames(ctx context.Context) (list []api.Finding) {
	if m.Joined == nil {
		return nil
	}
	others := m.addressesOfOthers(ctx)
	seen := make(map[string]bool)
	for _, a := range publicAccepts(m.Config) {
		host, bind := a.URI.Host, a.Bind
		if host == "localhost" || host == "" || a.URI.IsWildcard() || a.URI.Iface != "" || bind.Pipe != "" || seen[host+bind.Socket()] {
			continue
		}
		seen[host+bind.Socket()] = true
		own := ownAddresses(bind)
		if addr, literal := a.URI.Addr(); literal {
			list = append(list, checkFloating(ctx, a, []netip.Addr{addr}, own)...)
			continue
		}
		leads := everyAddress(ctx, m.Dialer.Names, host)
		hit := func(addrs []netip.Addr) bool {
			return slices.ContainsFunc(leads, func(a netip.Addr) bool { return slices.Contains(addrs, a) })
		}
		if !hit(others) && !hit(own) {
			list = append(list, checkFloating(ctx, a, leads, own)...)
			continue
		}
		if len(own) > 0 && !hit(own) {
			list = append(list, report.Finding(api.Warning, "add this member's address to the DNS name",
				"%s resolves to %s but not to member %s, so clients never connect to it first", host, addresses(leads), m.ID))
		}
		strangers := slices.DeleteFunc(slices.Clone(leads), func(a netip.Addr) bool { return slices.Contains(others, a) || slices.Contains(own, a) })
		if len(strangers) > 0 && hit(others) {
			list = append(list, report.Finding(api.Warning, "remove the address from DNS, or start a member there",
				"%s also resolves to %s, where no member runs, so clients that try it fail to connect", host, addresses(strangers)))
		}
	}
	return list
}

// publicAccepts are where clients come first: those of the balancers, or without one those of all services.
func publicAccepts(c *conf.Config) (list []*conf.Accept) {
	all := !UsesBalancer(c)
	for _, s := range c.Services {
		if (all || s.Type == "balancer") && s.Tolerated == "" {
			list = append(list, s.Accepts...)
		}
	}
	return list
}

// everyAddress looks a name up until it brings nothing new: some servers give one address at a time.
func everyAddress(ctx context.Context, names *resolver.Resolver, host string) (all []netip.Addr) {
	for {
		found, err := names.Query(ctx, host)
		before := len(all)
		if all = resolver.IPv4First(append(all, found...)); err != nil || len(all) == before {
			return all
		}
	}
}

// addressesOfOthers are those by which the other members are known: to members, and to clients that are sent
// there. One that is gone for a moment keeps its place.
func (m *Members) addressesOfOthers(ctx context.Context) (list []netip.Addr) {
	for _, o := range m.Joined.Others() {
		list = append(list, o.Addr.Addr())
	}
	var hosts []string
	for _, c := range m.Table.Contacts() {
		for _, d := range c.Doors {
			hosts = append(hosts, d.Host)
		}
	}
	slices.Sort(hosts)
	for _, host := range slices.Compact(hosts) {
		if a, err := netip.ParseAddr(host); err == nil {
			list = append(list, a)
		} else if found, err := m.Dialer.Names.Query(ctx, host); err == nil {
			list = append(list, found...)
		}
	}
	return list
}

// ownAddresses are those of this host at which a socket takes clients.
func ownAddresses(b conf.Bind) (list []netip.Addr) {
	if !b.Any() {
		at, _ := b.Resolve(conf.SystemResolver{})
		for _, a := range at {
			if a.Addr().IsUnspecified() {
				return HostAddresses()
			}
			list = append(list, a.Addr())
		}
		return list
	}
	return HostAddresses()
}

// HostAddresses are those of this host's interfaces.
func HostAddresses() (list []netip.Addr) {
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, p.Addr())
		}
	}
	return list
}

func addresses(list []netip.Addr) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ", "), "[]")
}
