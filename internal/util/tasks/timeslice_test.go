package tasks

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSlicerPausesOncePerSlice(t *testing.T) {
	const step, steps = 5 * time.Microsecond, 20000
	for name, tt := range map[string]struct {
		slicer      *Slicer
		least, most time.Duration
	}{"zero": {new(Slicer), 70, 100}, "nil": {nil, 0, 0}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			for range steps {
				time.Sleep(step)
				tt.slicer.Step()
			}
			if pauses := (time.Since(began) - steps*step) / pause; pauses < tt.least || pauses > tt.most {
				t.Errorf("%s: %d pauses in 100 ms of work, want %d to %d", name, pauses, tt.least, tt.most)
			}
		})
	}
}
