package pacing

import (
	"sync"
	"time"
)

// FirstMessages detects an overload at a server that authenticates clients by their first message rather than in the
// handshake. It is used only for an alarm. Clients also disconnect without a reply for harmless reasons, so it looks
// for many that disconnect after the same wait, which indicates a timeout. It is safe for concurrent use, and the zero
// value is ready to use.
type FirstMessages struct {
	mu       sync.Mutex
	timeout  time.Duration // the wait after which most clients leave
	timeouts decayingCount // clients that disconnected after about that timeout, minus those that did at other times
	status   Period
}

// Unanswered counts a client that has disconnected without a reply to its first message. waited is how long it had
// waited.
func (f *FirstMessages) Unanswered(waited time.Duration) {
	if waited < minClientTimeout || waited > maxQueued {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	switch {
	case f.timeout == 0 || f.timeouts.at(now, 2*f.timeout) < 0.5:
		f.timeout, f.timeouts, f.status = waited, decayingCount{1, now}, Period{}
	case (waited - f.timeout).Abs() > f.timeout/10+minRise:
		f.timeouts.n--
	case f.timeouts.add(now, 2*f.timeout) >= 2*minTimeouts:
		f.status.Until = now
		if f.status.Since.IsZero() {
			f.status.Since = now
		}
	}
}

// Status returns the period in which clients kept timing out on their first message, and their estimated timeout. Both
// are zero unless that has gone on for longer than one timeout.
func (f *FirstMessages) Status() (Period, time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.status.Until.Sub(f.status.Since) <= f.timeout {
		return Period{}, 0
	}
	return f.status, f.timeout
}
