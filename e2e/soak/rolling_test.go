//go:build linux

package soak

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// drillRolling is for planned restarts one after the other: the fifth must not
// cost a client more than the first did.
func drillRolling(t *testing.T, r *report) {
	r.part(t, "Go", func(t *testing.T) {
		f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
		f.Start()
		r.rolling("Go client", f, f.GoClients(size(500)))
	})
	r.part(t, "JavaScript", func(t *testing.T) {
		harness.Need(t, harness.NodeModules)
		f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
		f.Start()
		r.rolling("JavaScript client", f, f.NodeClients(size(200)))
	})
}

// A tour is clients of this project that live through restarts.
type tour interface {
	Whole() bool              // every client is inside
	Absences() harness.Spread // of the clients that came back since the last call
}

// rolling restarts two members in turn, five times within two minutes. Each
// begins again when its clients are on the other one, so from the second time on all
// clients have to move.
func (r *report) rolling(who string, f *harness.Fleet, u tour) {
	f.T.Helper()
	// Clients may take a connection of a few seconds for a failure.
	pace := max(time.Duration(min(*drillScale, 1)*float64(20*time.Second)), 8*time.Second)
	harness.Eventually(f.T, time.Minute, u.Whole, "not all clients are in")
	u.Absences()
	var first, median, worst time.Duration
	for i := range 5 {
		began := time.Now()
		m := f.Members[i%2]
		m.Terminate()
		harness.Eventually(f.T, 2*time.Minute, u.Whole, "clients are not back from restart %d", i+1)
		m.Start()
		f.Formed(f.Members...)
		time.Sleep(time.Until(began.Add(pace)))
		away := u.Absences()
		r.say("%s, restart %d: %d clients away %v", who, i+1, len(away), away)
		if i == 0 {
			first = away.At(1)
		} else {
			median, worst = max(median, away.At(0.5)), max(worst, away.At(1))
		}
	}
	// A fifth and 0.1 s are left to chance.
	r.goal(who+": longest absence in restarts 2 to 5", worst <= first*6/5+100*time.Millisecond, harness.Seconds(worst), harness.Seconds(first)+" (restart 1)")
	r.fact(who+": median of the worst of these", harness.Seconds(median))
}
