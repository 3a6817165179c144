package session

import (
	"testing"
	"time"
)

func TestWorkloadPasses(t *testing.T) {
	const wrap = 1 << meterSecondBits * time.Second
	sent := Volume{Bytes: 20 * slowestBytesPerSecond, Messages: 100}
	for _, uptime := range []time.Duration{0, wrap - 5*time.Second, 1000 * time.Hour} {
		for _, tt := range []struct {
			side  Side
			since time.Duration
			want  Workload
		}{
			{ClientSide, 0, Workload{20 * time.Second, 10 * time.Second}},
			{ClientSide, 15 * time.Second, Workload{5 * time.Second, 0}},
			{BackendSide, 15 * time.Second, Workload{5 * time.Second, 85 * time.Second}},
			{BackendSide, time.Hour, Workload{}},
			{BackendSide, wrap - time.Minute, Workload{20 * time.Second, 100 * time.Second}}, // never more than all
		} {
			w, l := newFakeWorker()
			l.Time = l.Time.Add(uptime)
			var o, restored Output
			for range sent.Messages {
				o.Add(w, tt.side, Volume{Messages: 1})
			}
			o.Add(w, tt.side, Volume{Bytes: sent.Bytes})
			l.Time = l.Time.Add(tt.since)
			next, _ := newFakeWorker()
			restored.Restore(next, tt.side, o.Volume(), o.Done(w, tt.side))
			if got, kept := o.Workload(w, tt.side), restored.Workload(next, tt.side); got != tt.want || kept != got || restored.Volume() != sent {
				t.Errorf("uptime %v, side %d, after %v: %v, and %v of %v in a snapshot; want %v", uptime, tt.side, tt.since, got, kept, restored.Volume(), tt.want)
			}
		}
	}
}

// The zero value stands for second 0, which the worker's clock passes again every 18 hours.
func TestNewOutputHasNoWorkloadBeforeTheClockWraps(t *testing.T) {
	w, l := newFakeWorker()
	l.Time = l.Time.Add(1<<meterSecondBits*time.Second - 5*time.Minute)
	var o Output
	o.Add(w, BackendSide, Volume{Messages: 10})
	l.Time = l.Time.Add(10 * time.Second)
	if got := o.Workload(w, BackendSide); got != (Workload{}) {
		t.Errorf("%v are left", got)
	}
}
