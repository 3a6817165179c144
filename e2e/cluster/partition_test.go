//go:build linux

package cluster

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var cut = flag.Duration("cut", 0, "how long the partition of TestPartitionHeals lasts at least")

// TestPartitionHeals: one of three members is cut off until each side has noticed, and
// joined again, in a network of namespaces, without any restart. Package cluster has long
// partitions, in simulated time.
func TestPartitionHeals(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	f := harness.NewFleet(t, harness.FleetSpec{Lab: l, Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	lone := f.Members[2]
	sides := map[*harness.Member][]*harness.Member{f.Members[0]: f.Members[:2], f.Members[1]: f.Members[:2], lone: {lone}}
	// whole waits until every member's balancer names all members to a client on its side.
	whole := func(when string) time.Duration {
		t.Helper()
		began := time.Now()
		for i, m := range f.Members {
			var err error
			if !harness.Holds(harness.Patience, func() bool { err = f.Named(l.Inside(i), m, f.Members); return err == nil }) {
				t.Fatalf("%s: %v", when, err)
			}
		}
		return time.Since(began)
	}
	whole("before the cut")
	keep := f.Hold(l)

	l.Pull(2)
	pulled := time.Now()
	f.Formed(f.Members[:2]...)
	f.Formed(lone)
	noticed := time.Since(pulled)
	for apart := true; apart; apart = time.Since(pulled) < *cut {
		for i, m := range f.Members {
			if n := f.Strangers(l.Inside(i), m, sides[m], 200); n > 0 {
				t.Errorf("%s: %d redirects across the cut after it was noticed", m.Name, n)
			}
		}
	}

	l.Plug(2)
	healed := whole("after the cut")
	f.Formed(f.Members...)
	for _, m := range f.Members {
		if n := strings.Count(m.Text(0), harness.Started); n != 1 {
			t.Errorf("%s was started %d times", m.Name, n)
		}
	}
	t.Logf("each side alone %.2f s after the cut, whole again %.2f s after its end; %d of 3 held connections lost",
		noticed.Seconds(), healed.Seconds(), keep())
}
