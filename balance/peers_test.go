package balance

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/outcomes"
)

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
