package members

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestClosingStartsLateAndEndsInTime(t *testing.T) {
	for _, tt := range []struct {
		open, takers          int
		deadline, move, close time.Duration
	}{
		{1, 2, 2 * time.Minute, 109900 * time.Millisecond, 119700 * time.Millisecond},
		{10_000, 2, 2 * time.Minute, 100 * time.Second, 109800 * time.Millisecond},
		{600_000, 2, 2 * time.Minute, 50 * time.Second, 59800 * time.Millisecond}, // too many for the safe rate
		{1, 1, 2 * time.Second, 900 * time.Millisecond, 1700 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			s := NewDrainSchedule(began.Add(tt.deadline), tt.open)
			move, closing := tt.deadline, tt.deadline
			for open, batch := tt.open, s.Batch(tt.takers); open > 0; time.Sleep(DrainInterval) {
				if s.MustMove(open, batch) {
					move = min(move, time.Since(began))
				}
				if s.MustClose(open, batch) {
					closing, open = min(closing, time.Since(began)), open-batch
				}
			}
			if move != tt.move || closing != tt.close || time.Since(began) >= tt.deadline {
				t.Errorf("%+v: moves from %v, closes from %v until %v", tt, move, closing, time.Since(began))
			}
		})
	}
}

func TestOnlyRepeatedRecentProbesAreRegular(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p, restored ReadinessProbes
		if p.Record(netip.Addr{}); p.IsPolled() {
			t.Error("one probe counts as regular")
		}
		time.Sleep(30 * time.Second)
		p.Record(netip.Addr{})
		time.Sleep(30 * time.Second)
		if restored.Restore(p.Snapshot()); !restored.IsPolled() {
			t.Error("a probe every 30 s does not count")
		}
		if time.Sleep(readinessWindow); p.IsPolled() {
			t.Error("probes that have stopped still count")
		}
	})
}
