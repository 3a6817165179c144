package pacing

import (
	"math"
	"time"
)

// A window sizes the number of connects that may be under way at once.
//
// It should be small. A SYN that finds the queue full is only dropped. But if several find its last free place, all are
// acknowledged, and all but one then exist on our side only, which takes the kernel 200 ms to reveal. With one connect
// at a time that cannot happen, and one is enough unless the server is distant or fast.
//
// So the window is what the server's rate needs. By Little's law, that is the sum of the times for which successful
// connects have held their places, divided by the period. A gain on top lets the rate grow.
type window struct {
	held float64 // the sum of those times in seconds, decaying exponentially
	at   time.Time
}

const (
	// minPeriod is the least time in which the sum fades to 1/e.
	minPeriod = 50 * time.Millisecond
	// The gain falls from maxGain to minGain as the share of drops rises to fullShare.
	maxGain, minGain, fullShare = 3, 1.25, 0.15
)

func period(rtt time.Duration) float64 { return max(2*rtt, minPeriod).Seconds() }

func (w *window) heldAt(now time.Time, rtt time.Duration) float64 {
	return w.held * math.Exp(-now.Sub(w.at).Seconds()/period(rtt))
}

// add counts a successful connect that has held its place for that long.
func (w *window) add(now time.Time, rtt, held time.Duration) {
	w.held, w.at = w.heldAt(now, rtt)+min(held.Seconds(), period(rtt)), now
}

func (w *window) size(now time.Time, rtt time.Duration, dropShare float64) int {
	gain := minGain + (maxGain-minGain)*max(1-dropShare/fullShare, 0)
	return 1 + int(gain*w.heldAt(now, rtt)/period(rtt))
}
