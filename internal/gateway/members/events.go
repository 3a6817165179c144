package members

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
)

// hear remembers what a member says of itself. The caller holds mu.
func (m *Members) hear(id string, a *balance.Advert) {
	o := m.other(id)
	if a.Name != "" {
		o.name = a.Name
	}
	if a.State != o.state {
		if a.State == balance.Draining {
			m.Report.Tell(api.Event{Kind: "cluster.member_draining", Severity: api.Info, Text: m.called(id) + " drains: it takes no new clients"}, "more members drain")
		}
		o.state, o.since = a.State, time.Now()
	}
}

// called is what operators call a member. mu is held.
func (m *Members) called(id string) string {
	if o := m.others[id]; o != nil && o.name != id {
		return fmt.Sprintf("member %s (%s)", o.name, id)
	}
	return "member " + id
}

// chronicle puts what happened to a member into the journal. The caller holds mu.
func (m *Members) chronicle(e cluster.Event) {
	who := m.called(e.Member.ID)
	switch e.Kind {
	case cluster.Online:
		m.Report.Tell(api.Event{Kind: "cluster.member_up", Severity: api.Info, Text: who + " is online"}, "more members are online")
	case cluster.Gone:
		switch {
		case e.Restarted:
			m.Report.Tell(api.Event{Kind: "cluster.member_down", Severity: api.Info, Text: who + " was restarted"}, "more members were restarted")
		case e.Left:
			m.Report.Tell(api.Event{Kind: "cluster.member_down", Severity: api.Info, Text: who + " has left"}, "more members have left")
		default:
			m.Report.Tell(api.Event{
				Kind: "cluster.member_down", Severity: api.Critical, Text: who + " has failed",
				Remedy: "look whether its process and host run, and at the end of its log",
			}, "more members have failed")
		}
	case cluster.LinkDown, cluster.LinkUp:
		o, down := m.other(e.Member.ID), e.Kind == cluster.LinkDown
		if o.unlinked == down {
			return
		}
		o.unlinked = down
		if down {
			m.Report.Tell(api.Event{
				Kind: "cluster.link_down", Severity: api.Warning, Text: "no connection to " + who + "; clients are sent to others",
				Remedy: "if the member runs, look at the network between the two",
			}, "no connection to more members")
			return
		}
		m.Report.Tell(api.Event{Kind: "cluster.link_up", Severity: api.Info, Text: "the connection to " + who + " stands again"}, "the connections to more members stand again")
	case cluster.Conflict:
		m.Report.Tell(api.Event{
			Kind: "cluster.conflict", Severity: api.Critical, Text: "two processes claim to be " + who,
			Remedy: "give each member a cluster accept of its own, and end the process that is not meant to run",
		}, "more members are claimed by two processes")
	case cluster.NotJoined:
		m.Report.Tell(api.Event{
			Kind: "cluster.join_failed", Severity: api.Warning, Text: "not joined with " + e.Member.ID + ": " + e.Reason,
			Remedy: "start the member, or correct the cluster's connects, name and key here or there",
		}, "not joined with more members")
	}
}
