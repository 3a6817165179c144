//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// drillRestart kills four of five members and starts them at once, as a power
// failure or a parallel update does, a hundred times.
func drillRestart(t *testing.T, r *report) {
	const enough = 5
	f := harness.NewFleet(t, harness.FleetSpec{Members: 5})
	f.Start()
	var took harness.Spread
	late := 0
	// A few that are late say it all; a hundred would take an hour.
	for i := 0; i < rounds(100) && late < enough; i++ {
		d := f.RestartAllBut(f.Members[i%len(f.Members)], 2*time.Minute)
		took = append(took, d)
		if d > time.Second {
			late++
			r.say("trial %d: %s until everybody hands out everybody", i+1, harness.Seconds(d))
		}
	}
	r.say("%d trials: %v", len(took), took)
	r.goal(fmt.Sprintf("trials later than 1 s, of %d", len(took)), late == 0, harness.Itoa(late), "0")
	r.fact("until everybody hands out everybody, the slowest", harness.Seconds(took.At(1)))
}
