package resume

import (
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

func (*budget) Overbooked() bool { return false }

func TestLongestAbsentSessionGivesWay(t *testing.T) {
	first := newOwner(t)
	loops := []*owner{first, newLoopOf(t, first.registry, 1)}
	var peers []*peer
	for i := range 3 {
		loops[i%2].route.Service = new(service)
		peers = append(peers, loops[i%2].begin())
		peers[i].cut()
	}
	peers[0].back().send("~C$ 1 0")
	limits := clientlimit.NewTables().Limits(clientlimit.Rules{Connections: 3, UserConnections: 3})
	for _, o := range []*owner{loops[1], loops[0]} { // a reload adds the limits
		o.route.Options.Clients = limits
		o.loop.Advance(reviewInterval)
	}
	for _, step := range []struct {
		user      string
		displaces bool
		ended     [3]bool
	}{
		{"ann", false, [3]bool{}},
		{"joe", true, [3]bool{1: true}},
		{"joe", true, [3]bool{1: true, 2: true}},
		{"joe", false, [3]bool{1: true, 2: true}},
	} {
		keys := limits.Keys(clientAddr.Addr(), step.user)
		displaced := first.registry.Displace(keys[:]...)
		var ended [3]bool
		for i, p := range peers {
			p.owner.loop.Settle()
			ended[i] = p.socket.State == session.StateEnded
		}
		if displaced != step.displaces || ended != step.ended {
			t.Fatalf("got %v and %v, want %+v", displaced, ended, step)
		}
	}
	if n := len(first.registry.absences.byKey); n > 0 {
		t.Errorf("%d keys are left", n)
	}
}
