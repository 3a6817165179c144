//go:build linux

package smoke

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestKillTwoOfThree: the last member takes everybody.
func TestKillTwoOfThree(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, 300)
	last := f.Members[0]
	killed := time.Now()
	for _, m := range f.But(last) {
		m.Kill()
	}
	c.Settle(harness.Patience, "visitors after the kill")
	c.Speak()
	c.Settle(harness.Patience, "visitors who spoke again")
	l := c.Since(killed)
	for _, e := range l.Ends {
		if e.Member == last {
			t.Errorf("visitor %d lost its connection to %s, which lived: %v", e.Visitor, last.Name, e.Err)
		}
	}
	if n := c.By()[last]; n != len(c.All) {
		t.Errorf("%d of %d visitors are on %s", n, len(c.All), last.Name)
	}
	var back harness.Spread
	for _, e := range l.Entered {
		back = append(back, e.At.Sub(killed))
	}
	t.Logf("kill -9 of two of three: %d orphans back %v, in vain %d", len(back), back, len(l.Lost()))
}
