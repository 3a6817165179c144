package members

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// CheckUDP reports the members that are reachable over TCP but not UDP.
func (m *Members) CheckUDP(context.Context) (list []api.Finding) {
	if m.Joined == nil {
		return nil
	}
	for _, o := range m.Joined.Others() {
		if o.NoUDP {
			list = append(list, report.Finding(api.Critical, "open the cluster port for UDP too, in both directions", "%s is reachable over TCP but not UDP, so it may be declared dead", o.ID))
		}
	}
	return list
}

// CheckMemberNames reports members that share a name or a cluster address.
func (m *Members) CheckMemberNames(context.Context) (list []api.Finding) {
	name, _ := m.Own.Told()
	byName := map[string]string{name: m.ID}
	for _, o := range m.Others() {
		if o.State == api.Left || o.State == api.Failed {
			continue
		}
		if other, taken := byName[o.Name]; taken {
			list = append(list, report.Finding(api.Critical, "give each member a unique <kz:name>", "%s and %s have the name %s: returning clients are sent to either", other, o.ID, o.Name))
		}
		byName[o.Name] = o.ID
	}
	if m.Joined != nil && m.Joined.Stats().Events["conflict"] > 0 {
		list = append(list, report.Finding(api.Critical, "give each member a unique cluster <accept>", "two gateways claim the same cluster address"))
	}
	return list
}

// checkFloating reports the public addresses of an accept that belong to this host but refuse connections. It connects
// to each address that the member has not bound, because a load balancer on the same host may listen there.
func checkFloating(ctx context.Context, a *conf.Accept, public, bound []netip.Addr) (list []api.Finding) {
	for _, addr := range HostAddresses() {
		if addr.IsLoopback() || a.Bind.Port != a.URI.Port || !slices.Contains(public, addr) || slices.Contains(bound, addr) {
			continue
		}
		at := netip.AddrPortFrom(addr, uint16(a.Bind.Port))
		if c, err := new(net.Dialer).DialContext(ctx, "tcp", at.String()); err == nil {
			c.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			list = append(list, report.Finding(api.Warning, "for a floating address, bind the port alone on every member, as 'kzfast new --floating' does",
				"clients of %s are refused at %s: this host has that address, but the member listens only on %s", a.URI.Host, at, addresses(bound)))
		}
	}
	return list
}

// HasRoundRobinBalancers reports whether c has balancers, and the host name of each resolves to several hosts (DNS
// round robin). It reports false for a balancer that redirects every client, since none of those gains by trying another
// address. It waits at most a second for DNS.
func HasRoundRobinBalancers(ctx context.Context, c *conf.Config, names *resolver.Resolver) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, s := range c.Services {
		if s.Type != "balancer" {
			continue
		}
		if s.Balancer != nil && s.Balancer.Mode == conf.RedirectAll {
			return false
		}
		for _, accept := range s.Accepts {
			if accept.URI.IsWildcard() {
				return false
			}
			if addrs, _ := names.Lookup(ctx, accept.URI.Host); !areSeveralHosts(addrs) {
				return false
			}
			found = true
		}
	}
	return found
}

// areSeveralHosts reports whether addrs belong to more than one host. One IPv4 and one IPv6 address count as a single
// dual-stack host.
func areSeveralHosts(addrs []netip.Addr) bool {
	return len(addrs) > 2 || len(addrs) == 2 && addrs[0].Is4() == addrs[1].Is4()
}
