package members

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Troubles has an alarm for each member that takes clients, and that those who are redirected there do
// not reach, as members see no fault in it: they have another way to one another. Others are about releases.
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
	return slices.Concat(list, doorAlarms{m}.faults(), doorAlarms{m}.clones(), m.loopbackAlarm(), Discovery{m}.unmetSeeds(), m.releaseAlarms(now))
}

// nameOf is how operators know a member.
func (m *Members) nameOf(id string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if o := m.others[id]; o != nil {
		return o.name
	}
	return id
}

// unreachedRemedy says what to do about a member at which redirected clients do not arrive. It may be this member.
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
