//go:build linux

package cluster

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// wholeAgain bounds how long members that were restarted together may be left
// out. The goal is 1 s; the log has what it took.
const wholeAgain = 5 * time.Second

// TestRestartedTogether kills four of five members and starts them at once, as
// a power failure or a parallel update does: soon after they serve, every
// member hands out every one. "make soak DRILL=restart" does so 100 times.
func TestRestartedTogether(t *testing.T) {
	t.Parallel()
	const trials = 5
	f := harness.NewFleet(t, harness.FleetSpec{Members: 5, Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	var took harness.Spread
	for trial := range trials {
		took = append(took, f.RestartAllBut(f.Members[trial%len(f.Members)], wholeAgain))
	}
	t.Logf("4 of 5 members killed and started together, %d times: everybody hands out everybody %v after the last one serves", trials, took)
}
