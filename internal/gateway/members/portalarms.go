package members

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// portAlarmDelay is how long another member's client port must be faulty before an alarm is raised. The delay avoids a
// false alarm for a member that has crashed, but has not been declared dead yet.
const portAlarmDelay = 5 * time.Second

// portAlarms builds the alarms about the client ports of other members.
type portAlarms struct{ *Members }

// faults returns an alarm for each member to which this one cannot relay clients.
func (m portAlarms) faults() (list []api.Trouble) {
	all := m.Table.DoorFaults()
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if i := slices.IndexFunc(all[id], func(f balance.DoorFault) bool { return f.Matters }); i >= 0 {
			list = append(list, api.Trouble{Alarm: m.fault(id, all[id][i]), Lasts: portAlarmDelay})
		}
	}
	return list
}

func (m portAlarms) fault(id string, f balance.DoorFault) api.Alarm {
	name := displayName(m.Members, id)
	if f.LeadsTo != "" {
		return api.Alarm{
			Name: "member_misdirected", Severity: api.Warning, About: id,
			Text:   fmt.Sprintf("%s is the host of member %s, but its port %d leads to member %s; clients are relayed to other members", f.Host, name, f.Port, displayName(m.Members, f.LeadsTo)),
			Remedy: fmt.Sprintf("correct the DNS record of %s, or the forwarding of that port, so that it leads only to member %s", f.Host, name),
		}
	}
	return api.Alarm{
		Name: "member_port_closed", Severity: api.Warning, About: id,
		Text:   fmt.Sprintf("member %s runs, but member %s gets no response at port %d of %s, and relays its clients to other members", name, displayName(m.Members, m.ID), f.Port, f.Host),
		Remedy: fmt.Sprintf("open that port in the firewalls between the members, and check that %s resolves to member %s", f.Host, name),
	}
}

// clones returns an alarm for each host name that several members seem to share by mistake.
func (m portAlarms) clones() (list []api.Trouble) {
	for _, s := range m.Table.SharedTargets() {
		isListed := slices.ContainsFunc(list, func(t api.Trouble) bool { return t.About == s.Host })
		if isListed || !s.IsLikelyClone && !m.leadsToOne(s) {
			continue // a load balancer may distribute its clients
		}
		names := make([]string, len(s.Members))
		for i, id := range s.Members {
			names[i] = displayName(m.Members, id)
		}
		list = append(list, api.Trouble{Lasts: portAlarmDelay, Alarm: api.Alarm{
			Name: "member_url_shared", Severity: api.Warning, About: s.Host,
			Text:   fmt.Sprintf("members %s have the same URL, %s, so redirects and relays cannot tell them apart", strings.Join(names, " and "), s.URI),
			Remedy: "give each member its own host name in the <accept> of that service; a cloned machine keeps that of its original",
		}})
	}
	return list
}

// leadsToOne reports whether the host of s resolves to the cluster address of exactly one of the members that share it.
func (m portAlarms) leadsToOne(s balance.SharedTarget) bool {
	if m.Joined == nil {
		return false
	}
	var addrs []netip.Addr
	if addr, err := netip.ParseAddr(s.Host); err == nil {
		addrs = append(addrs, addr)
	} else {
		addrs, _ = m.Dialer.Names.Cached(s.Host)
	}
	owners := 0
	for _, o := range m.Joined.Members() {
		if slices.Contains(s.Members, o.ID) && slices.Contains(addrs, o.Addr.Addr()) {
			owners++
		}
	}
	return owners == 1
}

// displayName returns the name of a member for use in an alarm. id may be this member's.
func displayName(m *Members, id string) string {
	name := m.nameOf(id)
	if c := m.Config.Cluster; id == m.ID && c != nil && c.MemberName != "" {
		name = c.MemberName
	}
	return strings.TrimPrefix(name, "tcp://")
}
