package admin

import (
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Without a key anybody may be a member. What one says of targets that this member does not take is
// no reason to show them as active.
func TestTargetsOfStrangers(t *testing.T) {
	for _, key := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newRig(t, 2, func(g *rig) {
				if !key {
					g.members[0].server.o.Keys = nil
				}
			})
			own := api.Target{URI: "ws://10.0.0.2:1/", Member: "tcp://10.0.0.2:5942", State: "active"}
			invented := api.Target{URI: "ws://203.0.113.7:1/", Member: "tcp://10.0.0.2:5942", State: "active"}
			g.members[0].set(func() { g.members[0].balancers = []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{own}}} })
			g.members[1].set(func() {
				g.members[1].balancers = []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{own, invented}}, {URI: "ws://c/", Targets: []api.Target{invented}}}
			})
			var l api.List[api.BalancerURI]
			g.ask("GET balancer", &l)
			want := map[bool]string{false: "refused", true: "active"}[key]
			if len(l.Items) != 2 || len(l.Items[0].Targets) != 2 {
				t.Fatalf("%+v", l)
			}
			if b := l.Items[0].Targets; b[0].State != "active" || b[1].State != want || l.Items[1].Targets[0].State != want {
				t.Errorf("with a key: %v: got %+v", key, l.Items)
			}
		})
	}
}
