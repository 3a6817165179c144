package members

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/report"
)

// CheckSeeds asks at every address in <connect> where no member is known.
func (m *Members) CheckSeeds(context.Context) (list []api.Finding) {
	if m.Joined == nil {
		return nil
	}
	known := make(map[netip.AddrPort]bool)
	for _, m := range m.Joined.Members() {
		known[m.Addr] = true
	}
	for _, u := range m.Config.Cluster.Connects {
		if u.Scheme != "tcp" {
			continue
		}
		addrs, err := u.Resolve(conf.SystemResolver{})
		if err != nil {
			list = append(list, report.Finding(api.Critical, "correct <connect>, or add the host to DNS", "the member address %s does not resolve: %v", u, err))
			continue
		}
		for _, a := range addrs {
			if !known[a] {
				list = append(list, m.absent(u, a))
			}
		}
	}
	return list
}

// absent says why no member has joined from an address.
func (m *Members) absent(u conf.URI, a netip.AddrPort) api.Finding {
	c, err := net.DialTimeout("tcp", a.String(), doorTimeout)
	if err == nil {
		c.Close()
		return m.stranger(u)
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return report.Finding(api.Critical, "start the member there, or remove it from <connect>", "no gateway listens at %s", u)
	}
	return report.Finding(api.Critical, "check that the host is up, and open the cluster port for TCP and UDP in its firewall", "%s does not respond: %v", u, err)
}

// stranger says why somebody who listens at a seed's address is no member.
func (m *Members) stranger(u conf.URI) api.Finding {
	joins := m.Joined.Stats().Joins
	switch {
	case joins[[2]string{"seed", "key"}] > 0:
		return report.Finding(api.Critical, "give all members the same key file: kzfast keys", "the gateway at %s has a different cluster key, or only one side has a key", u)
	case joins[[2]string{"seed", "label"}] > 0:
		return report.Finding(api.Critical, "use the same <name> in <cluster> on all members; without a cluster key, every member must list all others in <connect>",
			"the gateway at %s has a different cluster name, or its <connect> does not list this member", u)
	}
	return report.Finding(api.Critical, "check that a member of this cluster listens there, and read its log", "a process listens at %s but does not join", u)
}

// CheckMulticast reads what the beacon has heard since the start.
func (m *Members) CheckMulticast(context.Context) (list []api.Finding) {
	if m.Joined == nil || !m.joining.Multicast.IsValid() {
		return []api.Finding{{Text: "multicast is not in use"}}
	}
	heard := m.Joined.Stats().Beacons
	in := func(result string) bool { return heard[[2]string{"in", result}] > 0 }
	group := m.joining.Multicast.String()
	if in("bad_mac") {
		list = append(list, report.Finding(api.Critical, "give all members the same key file: kzfast keys", "a gateway with a different cluster key announces itself at %s", group))
	}
	switch {
	case in("ok"):
	case !in("own"):
		list = append(list, report.Finding(api.Critical, "set the interface in <kz:multicast.interface>, or list the members with <connect>tcp://host:port</connect>",
			"this member does not receive its own announcements at %s: multicast does not work on its interface", group))
	case in("foreign"):
		list = append(list, report.Finding(api.Warning, "use the same <name> in <cluster> on all members", "only members of clusters with other names announce themselves at %s", group))
	case len(m.Joined.Members()) == 1:
		list = append(list, report.Finding(api.Warning, "check that the other members use the same group and network (<kz:multicast.interface>); if the network drops multicast, list the members with <connect>tcp://host:port</connect>",
			"no other member announces itself at %s", group))
	}
	return list
}

// CheckUDP finds members that are reached by TCP only.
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

// CheckMemberNames finds members that clients cannot tell apart.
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
