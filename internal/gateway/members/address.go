package members

import (
	"fmt"
	"net/netip"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/listeners/hostwatch"
)

// Listeners describes the cluster's listening addresses to package hostwatch, which detects changes of the host's
// network.
func (m *Members) Listeners() (list []hostwatch.Listener) {
	if m.Joined == nil {
		return nil
	}
	c := m.Config.Cluster
	for i, bound := range append([]netip.Addr{m.joining.Bind.Addr()}, m.joining.Extra...) {
		list = append(list, hostwatch.Listener{
			Name: fmt.Sprintf("%s: cluster accept %s", c.Pos, c.Accepts[i]), Addrs: []netip.Addr{bound},
			Resolve: func(r conf.Resolver) []netip.Addr {
				if a, err := c.AcceptAddr(c.Accepts[i], r); err == nil && !bound.IsUnspecified() {
					return []netip.Addr{a}
				}
				return nil
			},
		})
	}
	if m.joining.Bind.Addr().IsUnspecified() && c.Advertise == "" {
		list[0].Addrs[0] = m.Joined.Self().Addr.Addr()
	}
	list[0].Remedy = "restore the address, or update the host's name in DNS or its address in <accept>; an accept of 0.0.0.0 follows the host's address"
	return list
}

// A Port describes the cluster port of a configuration.
type Port struct{ *Members }

// Binds returns the addresses to which the cluster port binds, or none if there is no cluster.
func (m Port) Binds() (list []netip.AddrPort) {
	if bind := m.joining.Bind; bind.IsValid() {
		list = append(list, bind)
	}
	for _, a := range m.joining.Extra {
		list = append(list, netip.AddrPortFrom(a, m.joining.Bind.Port()))
	}
	return list
}

// loopbackAlarm returns an alarm if this member has no peers and its cluster host name resolves to a loopback address.
func (m *Members) loopbackAlarm() []api.Trouble {
	if m.loopbackCause == "" || !m.Alone() {
		return nil
	}
	return []api.Trouble{{Alarm: api.Alarm{
		Name: "member_address", Severity: api.Critical, About: m.ID, Text: fmt.Sprintf("%s: %s", m.Config.Cluster.Pos, m.loopbackCause), Remedy: m.loopbackRemedy,
	}}}
}
