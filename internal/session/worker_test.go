package session

import (
	"testing"
	"time"
)

// A tickingLoop is a [Loop] whose clock the test moves.
type tickingLoop struct {
	Loop
	tick uint32
}

func (l *tickingLoop) Tick() uint32       { return l.tick }
func (l *tickingLoop) Now() time.Time     { return time.Unix(1e9, 0).Add(time.Duration(l.tick) * Tick) }
func (l *tickingLoop) RunTime() time.Time { return l.Now() }

func TestWorkerClockFollowsTicksAndSetUptime(t *testing.T) {
	l := new(tickingLoop)
	w := NewWorker(l, 0, 0)
	check := func(want time.Duration) {
		t.Helper()
		if uptime, ticks := w.Uptime(), w.Ticks(); uptime != want || ticks != TicksOf(want) {
			t.Errorf("uptime %v and %d ticks, want %v", uptime, ticks, want)
		}
	}
	check(0)
	l.tick++
	check(Tick)
	w.SetUptime(time.Hour)
	check(time.Hour)
}
