package pacing

import "time"

// It takes minSteps responses that fit the pattern, sampled at least stepInterval apart, to recognize a queue.
const minSteps, stepInterval = 10, 200 * time.Millisecond

// A queueOrder recognizes a first-in, first-out queue that gets at least 2.5 times what it can serve. Its responses come in
// the order of their handshakes, but at least 2.5 times as far apart. Random latencies keep no order, and one that drifts
// keeps the spacing unless it rises by 1.5 s each second. The zero value is ready.
type queueOrder struct {
	steps             int
	began, answeredAt time.Time // the start and the end of the latest sampled handshake
	checkedAt         time.Time
}

// add counts the response to a handshake that began at the given time.
func (o *queueOrder) add(now, began time.Time) {
	if now.Sub(o.checkedAt) < stepInterval {
		return
	}
	o.checkedAt = now
	switch {
	case began.Sub(o.began) > now.Sub(o.answeredAt)*2/5:
		o.steps = max(o.steps-2, 0)
	case began.After(o.began):
		o.steps = min(o.steps+1, 2*minSteps)
	case o.steps > 0: // several workers blur the order
		o.steps--
		return
	}
	o.began, o.answeredAt = began, now
}

func (o *queueOrder) showsQueue(now time.Time) bool {
	return o.steps >= minSteps && now.Sub(o.answeredAt) < departureWindow
}
