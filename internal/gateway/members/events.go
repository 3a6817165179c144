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
	if o.advert == nil { // the first advert of a process
		m.forgetReplaced(o.name)
	}
	if a.State != o.state {
		if a.State == balance.Draining {
			m.Report.Tell(api.Event{Kind: "cluster.member_draining", Severity: api.Info, Text: m.called(id) + " is draining: it accepts no new clients"}, "more members are draining")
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
				Remedy: "check that its host and process are running, and read the end of its log",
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
				Kind: "cluster.link_down", Severity: api.Warning, Text: "no connection to " + who + "; clients are sent to other members",
				Remedy: "if the member is running, check the network between the two",
			}, "no connection to more members")
			return
		}
		m.Report.Tell(api.Event{Kind: "cluster.link_up", Severity: api.Info, Text: "the connection to " + who + " is restored"}, "the connections to more members are restored")
	case cluster.Conflict:
		m.Report.Tell(api.Event{
			Kind: "cluster.conflict", Severity: api.Critical, Text: "two processes claim to be " + who,
			Remedy: "give each member a unique cluster accept, and stop the process that should not be running",
		}, "more members are claimed by two processes")
	case cluster.NotJoined:
		m.Report.Tell(api.Event{
			Kind: "cluster.join_failed", Severity: api.Warning, Text: "cannot join " + e.Member.ID + ": " + e.Reason,
			Remedy: "start the member, or correct the cluster's connects, name and key on both sides",
		}, "cannot join more members")
	}
}
