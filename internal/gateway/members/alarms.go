package members

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// Troubles returns the alarms about cluster members: those that redirected clients cannot reach, faulty or shared
// client ports, a loopback cluster address, seeds that never joined, and incompatible releases. Gossip cannot detect
// the first kind, because members and clients use different network paths.
func (m *Members) Troubles(now time.Time) (list []api.Trouble) {
	for _, u := range m.Table.Unreached() {
		whose := "some clients redirected there cannot reach it"
		if u.Missing == u.Sent {
			whose = "no client redirected there can reach it"
		}
		list = append(list, api.Trouble{Alarm: api.Alarm{
			Name: "member_unreached", Severity: api.Warning, About: u.Member,
			Text:   fmt.Sprintf("member %s accepts clients, but %s; they retry and are sent to other members", strings.TrimPrefix(m.nameOf(u.Member), "tcp://"), whose),
			Remedy: m.unreachedRemedy(u.Member),
		}})
	}
	return slices.Concat(list, portAlarms{m}.faults(), portAlarms{m}.clones(), m.loopbackAlarm(), Discovery{m}.unmetSeeds(), m.releaseAlarms(now))
}

// nameOf returns the name of another member, or id if the member is unknown.
func (m *Members) nameOf(id string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if o := m.others[id]; o != nil {
		return o.name
	}
	return id
}

// unreachedRemedy returns the advice for a member that redirected clients do not reach. id may be this member's.
func (m *Members) unreachedRemedy(id string) string {
	var addresses []string
	uris, targets := m.Table.Survey()
	for _, uri := range uris {
		for _, t := range targets[uri] {
			if address := fmt.Sprintf("port %d of %s", t.Port, t.Host); t.Member == id && !slices.Contains(addresses, address) {
				addresses = append(addresses, address)
			}
		}
	}
	return "open " + strings.Join(addresses, ", ") + " to clients, in firewalls and at an address they can reach, and check its certificate; " +
		"or set <kz:balancer.mode> to relay, which never redirects"
}

const releaseRemedy = "run the same release on all members, or two consecutive releases (docs/zero-downtime.md)"

// releaseAlarms returns an alarm for each member with an incompatible release, and for each online member to which this
// one has no TCP link, whatever the cause.
func (m *Members) releaseAlarms(now time.Time) (list []api.Trouble) {
	if m.Joined == nil {
		return nil
	}
	raise := func(name string, severity api.Severity, o *cluster.Member, lasts time.Duration, text, remedy string) {
		list = append(list, api.Trouble{Lasts: lasts, Alarm: api.Alarm{
			Name: name, Severity: severity, About: o.ID, Remedy: remedy,
			Text: fmt.Sprintf("member %s runs release %s, and this member runs %s: ", strings.TrimPrefix(m.nameOf(o.ID), "tcp://"), o.Product, m.release) + text,
		}})
	}
	for _, s := range m.incompatible.active(now) {
		raise("member_release", api.Critical, &s.Member, 0, "they cannot form a cluster ("+s.reason+")", releaseRemedy)
	}
	for _, o := range m.Joined.Others() {
		if !o.Online {
			continue
		}
		for _, u := range formats.Unread([]byte(o.Writes)) {
			raise("member_release", api.Critical, &o.Member, 0, "this member cannot read the other's format of "+u.Name, releaseRemedy)
		}
		if !o.Linked {
			raise("member_unlinked", api.Warning, &o.Member, unlinkedGrace, "they have no connection, so few clients are sent from one to the other",
				"open the cluster port for TCP between the members; if their releases differ, "+releaseRemedy)
		}
	}
	return list
}

// unlinkedGrace is how long two members may lack a link without an alarm: the time it takes to detect a dead member.
const unlinkedGrace = 5 * time.Second
