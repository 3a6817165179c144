package memory

import (
	"runtime"
	"testing"
	"time"
)

func TestHandshakesWaitOnlyForAYoungMarkPhase(t *testing.T) {
	var w markWatch
	now := time.Now()
	for _, step := range []struct {
		name           string
		after          time.Duration
		cycles, pauses uint64
		want           bool
	}{
		{"between cycles", 0, 5, 11, false},
		{"marking", time.Second, 5, 12, true},
		{"ended, with its last pause not counted yet", 0, 6, 12, false},
		{"that pause is counted", 0, 6, 13, false},
		{"marking again", time.Second, 6, 14, true},
		{"its termination is restarted", maxMarkWait / 2, 6, 15, true},
		{"it takes too long", maxMarkWait / 2, 6, 15, false},
		{"ended", 0, 7, 16, false},
		{"the next one", time.Second, 7, 17, true},
	} {
		now = now.Add(step.after)
		if got := w.observe(step.cycles, step.pauses, now); got != step.want {
			t.Errorf("%s: waits is %v", step.name, got)
		}
	}
}

// The runtime does not promise that its metrics reveal a mark phase.
func TestMarkPhaseOfTheRuntimeIsNoticed(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	type node struct{ next *node }
	var list *node
	for range 500_000 {
		list = &node{list}
	}
	defer runtime.KeepAlive(list)
	var w markWatch
	noticed := false
	for i := 0; i < 100 && !noticed; i++ {
		w.isWorthWaiting()
		ended := make(chan bool, 1)
		go func() {
			runtime.GC()
			ended <- true
		}()
		for len(ended) == 0 {
			noticed = w.isWorthWaiting() || noticed
			runtime.Gosched()
		}
	}
	if !noticed {
		t.Error("100 collections went unnoticed")
	}
}
