package admin

import (
	"testing"
	"testing/synctest"
	"time"
)

// The doctor is asked at any time, also right behind a reload of all: then it asks the others anew.
func TestDoctorAfterReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // so that a second passes at once
		g := newRig(t, 2, func(g *rig) { g.members[0].hash, g.members[1].hash = "old", "old" })
		s := g.members[0].server
		s.refresh(t.Context(), time.Minute)
		doubts := func() (n int) {
			for _, f := range s.examine(t.Context()) {
				if f.Check == "configurations differ" {
					n++
				}
			}
			return n
		}
		for i, f := range g.members {
			f.set(func() { f.hash = "new" })
			time.Sleep(2 * time.Second) // it looks around once a second
			if doubts() != 1-i {
				t.Errorf("%d members have reloaded, and the doctor says %+v", i+1, s.examine(t.Context()))
			}
		}
	})
}
