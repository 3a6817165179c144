package members

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
)

// An eventLog logs membership changes. It writes KAAZING Gateway's sequence of lines (management.md §1), or in the
// plain log format one line per event, which still contains the phrases that scripts wait for.
type eventLog struct{ *Members }

func (m eventLog) joinFailed(err error) {
	if m.Report.Plain.Load() {
		m.Log.Error("cluster not started", "event", "cluster.join_failed", "err", err)
		return
	}
	m.Log.Error(fmt.Sprintf("Unable to initialize cluster due to an exception: %v", err), "event", "cluster.join_failed")
}

func (m eventLog) started(self cluster.Member) {
	if m.Report.Plain.Load() {
		m.Log.Info("Cluster Member started", "event", "cluster.started", "member", self.ID, "addr", self.Addr.String())
		return
	}
	m.Report.Eventf("cluster.started", "Cluster Member started: IP Address: %s; Port: %d; id: %s", self.Addr.Addr(), self.Addr.Port(), self.ID)
}

func (m eventLog) memberUp(e cluster.Event, restarted bool) {
	id, isNews := e.Member.ID, m.news(e)
	if !isNews && !m.Report.Plain.Load() { // the plain log has no startup banner that already lists the member
		return
	}
	m.Listing.members(e.Members)
	if m.Report.Plain.Load() {
		m.Log.Info("Cluster member "+id+" is now online", "event", "cluster.member_up", "members", len(e.Members))
		return
	}
	m.Report.Eventf("cluster.member_up", "Cluster member %s is now online", id)
	if restarted {
		m.Report.Debugf("Cluster member %s restarted", id)
	}
	m.Report.Debugf("Firing member added for : %s", id)
	m.Report.Infof("Member Added")
	m.Listing.Print()
}

// memberDown logs that a member has left or failed. last is the member's latest advert, or nil.
func (m eventLog) memberDown(e cluster.Event, last *balance.Advert) {
	id, isNews := e.Member.ID, m.news(e)
	if !isNews && !m.Report.Plain.Load() {
		return
	}
	m.Listing.members(e.Members)
	defer m.Listing.Print()
	if m.Report.Plain.Load() {
		level, reason := departure(e)
		m.Log.Log(context.Background(), level, "Cluster member "+id+" has gone down", "event", "cluster.member_down", "reason", reason, "members", len(e.Members))
		return
	}
	m.Report.Eventf("cluster.member_down", "Cluster member %s has gone down", id)
	if e.Left {
		m.Report.Debugf("Cluster member %s has left", id)
	}
	m.Report.Infof("Cluster member %s is down", id)
	m.Listing.cleanup(id, last)
	m.Report.Debugf("Firing member removed for: %s", id)
	m.Report.Infof("Member Removed")
}

// departure returns the log level and the reason for a member's departure: left, restarted or failed.
func departure(e cluster.Event) (slog.Level, string) {
	switch {
	case e.Left:
		return slog.LevelInfo, "left"
	case e.Restarted:
		return slog.LevelWarn, "restarted"
	}
	return slog.LevelWarn, "failed"
}

// left logs that this member has left the cluster. The plain log omits this, because its shutdown line implies it.
func (m eventLog) left() {
	if !m.Report.Plain.Load() {
		m.Report.Infof("Member Removed")
		m.Listing.Print()
	}
}
