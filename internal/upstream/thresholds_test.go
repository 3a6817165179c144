package upstream

import (
	"testing"
	"testing/synctest"
	"time"
)

var thresholds = Options{ActiveChecks: true, ProbeInterval: 2 * time.Second, ProbeFailures: 3, ProbePasses: 2}

// checks plays one check of the first backend for each "+" (passes) or "-" (fails), and returns whether it was up ("u")
// or down ("d") after each.
func (r *rig) checks(t *testing.T, results string) (states string) {
	probes := r.failWith(0, BadResponse("503"))
	for _, result := range results {
		r.off[0].Store(result == '-')
		r.Start()
		for synctest.Wait(); probes.Swap(0) == 0; {
			pass(50 * time.Millisecond)
		}
		isUp := r.Endpoints()[0].InRotation()
		if states += map[bool]string{true: "u", false: "d"}[isUp]; r.Backends()[0].Up() != isUp {
			t.Errorf("after %s, operators see another state", states)
		}
	}
	return states
}

func TestChecksInARowChangeTheState(t *testing.T) {
	for results, want := range map[string]string{
		"+--+--+":   "uuuuuuu",
		"+---+-++-": "uuudddduu",
		"-++":       "ddu", // the first check decides alone
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := newRig(t, 2, thresholds).checks(t, results); got != want {
				t.Errorf("%s: got %s, want %s", results, got, want)
			}
		})
	}
}

func TestPassesAreAnIntervalApartEvenWithClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, thresholds)
		r.stop(0)
		r.Start()
		r.comes(0)
		pass(10 * time.Second)
		r.off[0].Store(false)
		pass(thresholds.ProbeInterval)
		if err := r.Endpoints()[0].failure.Load(); r.comes(0) != 1 || err.err.Error() != "it has passed only 1 of 2 health checks in a row" {
			t.Errorf("after one pass: %v", err)
		}
		if pass(fastInterval); r.comes(0) != 0 {
			t.Error("the backend is unused after two passes")
		}
	})
}

func TestFailedClientNeedsNoThreshold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, thresholds)
		r.Start()
		pass(time.Minute + time.Second)
		l := r.serve(t, Request{})
		if l.MarkStopping(); r.comes(0) != 1 {
			t.Error("the backend has stayed in rotation")
		}
		if pass(minBackoff); r.comes(0) != 0 {
			t.Error("one passed check has not brought the backend back")
		}
	})
}

func TestThresholdsHoldAcrossAReloadAndAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, thresholds)
		r.checks(t, "+--")
		saved, _ := r.Snapshot()
		if got := r.reload(t, 2, thresholds).checks(t, "-+"); got != "dd" {
			t.Errorf("after a reload: %s", got)
		}
		next := newRig(t, 2, thresholds)
		next.Restore(saved)
		if got := next.checks(t, "---"); got != "uud" {
			t.Errorf("after an upgrade: %s", got)
		}
	})
}

func TestReloadShortensAScheduledInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{ActiveChecks: true, ProbeInterval: 10 * time.Minute})
		r.Start()
		pass(time.Second)
		r = r.reload(t, 1, Options{ActiveChecks: true, ProbeInterval: 2 * time.Second})
		synctest.Wait()
		r.stop(0)
		if pass(time.Second); r.Healthy() {
			t.Error("the next check still waits for the old interval")
		}
	})
}

func TestProbeTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{ActiveChecks: true, ProbeTimeout: 2 * time.Second})
		r.failWith(0, errSilent)
		r.stop(0)
		r.Start()
		pass(1900 * time.Millisecond)
		wasHealthy := r.Healthy()
		if pass(200 * time.Millisecond); !wasHealthy || r.Healthy() {
			t.Errorf("healthy before the timeout: %v, and after it: %v", wasHealthy, r.Healthy())
		}
	})
}
