//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// drillArrive has ordinary clients arrive at the public address, evenly in time and at all members, first as
// strangers, then with the cookie of their first visit, which for two of three was to another member. Each is to stay
// at the member where it arrives: a tunnel to another costs twice the work for every message, and ends with either
// of the two.
func drillArrive(t *testing.T, r *report) {
	for _, a := range []struct {
		rate int // clients a second
		long time.Duration
	}{{100, 10 * time.Second}, {1000, 5 * time.Second}, {5000, 3 * time.Second}} {
		r.part(t, harness.Itoa(a.rate), func(t *testing.T) {
			f := harness.NewFleet(t, harness.FleetSpec{})
			f.Start()
			s := f.PrepareSwarm(load.SwarmOptions{Clients: size(a.rate * int(a.long/time.Second)), Cookies: true, Ordinary: true})
			defer s.End()
			for _, with := range []string{"", ", with a cookie"} {
				for _, m := range f.Members {
					s.Leave(m.Addr())
				}
				s.Serve(harness.Settled, harness.Never)
				began := time.Now()
				if err := s.Arrive(s.N, a.rate, 2*time.Minute); err != nil {
					t.Fatal(err)
				}
				took, tunnels := time.Since(began), f.Tunnels()
				share := 100 * float64(tunnels) / float64(s.N)
				figure := fmt.Sprintf("%.1f %% of %d in %s", share, s.N, harness.Seconds(took))
				r.say("%d a second%s: %s", a.rate, with, figure)
				r.goal(fmt.Sprintf("in tunnels of those that came at %d a second%s", a.rate, with), share <= 1, figure, "1 %")
			}
		})
	}
}
