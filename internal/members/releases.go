package members

import (
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/reload/formats"
)

const releaseRemedy = "run the same release on all members, or two consecutive releases (docs/zero-downtime.md)"

// releaseAlarms returns an alarm for each member with an incompatible release, and for each that lacks a link for any reason.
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
