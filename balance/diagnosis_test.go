package balance

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
)

func describeShare(share *float64) string {
	if share == nil {
		return "none"
	}
	return fmt.Sprint(*share)
}

func TestDiagnosesOfMembersAndTargets(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*fleetMember)
		rate    float64
		share   string
		avoided Standing
	}{
		"no clients":      {func(*fleetMember) {}, 0, "none", Active},
		"healthy":         {func(*fleetMember) {}, 20, "1", Active},
		"earlier release": {func(m *fleetMember) { m.isSilent = true }, 20, "none", Active},
		"fails":           {illnesses["fails at once"], 20, "0", Failing},
		"firewalled":      {illnesses["firewalled"], 20, "0", Unreached},
	} {
		f := newFleet(1, 3)
		viewer, subject := f.members[0], f.members[2]
		f.follows, f.entries = true, 2
		if c.avoided != Active { // its earlier successes must not show
			f.run(30*time.Second, c.rate)
		}
		c.change(subject)
		f.run(20*time.Second, c.rate)
		_, targets := viewer.Survey()
		i := slices.IndexFunc(targets[echo], func(p Prospect) bool { return p.Member == subject.id })
		for _, a := range []Diagnosis{viewer.Diagnoses()[2], targets[echo][i].Outcomes} {
			if got := describeShare(a.SuccessRate()); got != c.share || a.Condition != c.avoided || (a.Streak > 0) != (c.avoided != Active) {
				t.Errorf("%s: share %s of %+v, want %s and standing %d", name, got, a, c.share, c.avoided)
			}
		}
	}
}

func TestMemberAddsUpItsServices(t *testing.T) {
	d := New(Options{SelfID: "self"})
	d.Set("self", &Advert{State: Up, Entries: []Entry{
		{Balance: echo, Service: "a", Targets: []string{"ws://h:1/a", "ws://h:2/a"}},
		{Balance: echo, Service: "b", Targets: []string{"ws://h:1/b"}},
	}})
	d.AppendHealthReport(nil, map[string]outcomes.Estimate{"a": {Successes: 20}, "b": {Failures: 10}}, 100)
	if got := describeShare(d.Diagnoses()[0].SuccessRate()); got != "0.666" {
		t.Errorf("the share is %s, want 0.666", got)
	}
}

func TestSymptoms(t *testing.T) {
	for want, a := range map[string]Diagnosis{
		"":                                 {},
		"its last 230 clients have failed": {Condition: Failing, Streak: 230},
		"the last 12 clients of its service chat have failed":   {Condition: Failing, Streak: 12, Service: "chat"},
		"the last 13 clients redirected to it have not arrived": {Condition: Unreached, Streak: 13},
	} {
		if got := a.Reason(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPeers(t *testing.T) {
	failed := func(n int) *outcomes.Estimate {
		return &outcomes.Estimate{Attempts: 5, Streak: n}
	}
	for name, c := range map[string]struct {
		estimate  *outcomes.Estimate // nil for a release that reports none
		isSuspect bool
		want      []Peer
	}{
		"earlier release":  {want: []Peer{{Member: "other", Conns: 7}}},
		"serves":           {estimate: failed(0), want: []Peer{{Member: "other", Conns: 7}}},
		"no backend yet":   {estimate: new(outcomes.Estimate), want: []Peer{{Member: "other", Conns: 7, IsUnproven: true}}},
		"one failure":      {estimate: failed(1), want: []Peer{{Member: "other", Conns: 7, IsUnproven: true}}},
		"two failures":     {estimate: failed(2), want: []Peer{{Member: "other", Conns: 7, IsUnproven: true, IsFailing: true}}},
		"takes no clients": {isSuspect: true},
	} {
		d := New(Options{SelfID: "self"})
		other := offer("other")
		other.Conns = 7
		d.Set("self", offer("self"))
		d.Set("other", other)
		d.SetSuspect("other", c.isSuspect)
		if c.estimate != nil {
			r := d.members["other"].targets[0].sessions
			r.estimate = *c.estimate
			r.isReported.Store(true)
		}
		got := slices.DeleteFunc(d.Peers(), func(p Peer) bool { return p.Member == "self" })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
