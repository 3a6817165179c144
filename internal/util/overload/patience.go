package overload

import "time"

// impatientFor is how long the newest are served first after a client has given up.
const impatientFor = time.Second

// overtakesPerHalfClose is how many clients may go first on account of one that has probably given up. That one stays in the
// queue, so the order that it causes would otherwise never end. It suffices to work off a backlog at 90% load.
const overtakesPerHalfClose = 16

// A Patience keeps a long queue in the order of arrival until its clients give up. It is for queues whose clients may wait
// indefinitely, of which the oldest would otherwise starve. The zero value is ready. It is not safe for concurrent use.
type Patience struct {
	gaveUp     time.Time
	halfClosed int // clients in the queue that have probably given up
	overtakes  int // how many newer clients may still go ahead of those
}

// GiveUp records that a client has left unserved after that wait.
func (p *Patience) GiveUp(waited time.Duration) {
	if waited >= MaxDelay {
		p.gaveUp = time.Now()
	}
}

// ServesNewest reports whether the newest client goes first in a queue whose oldest has waited for delay. A nil Patience
// assumes that clients give up.
func (p *Patience) ServesNewest(delay time.Duration) bool {
	return p.ServesNewestFor(delay, impatientFor)
}

// ServesNewestFor is ServesNewest for a queue that keeps that order for d after a client has given up.
func (p *Patience) ServesNewestFor(delay, d time.Duration) bool {
	return delay >= MaxDelay && (p == nil || p.overtakes > 0 || time.Since(p.gaveUp) < d)
}

func (p *Patience) addHalfClosed(n int) {
	p.halfClosed += n
	p.overtakes = min(p.overtakes+max(n, 0)*overtakesPerHalfClose, p.halfClosed*overtakesPerHalfClose)
}

func (p *Patience) noteServed() {
	if p != nil && p.overtakes > 0 {
		p.overtakes--
	}
}
