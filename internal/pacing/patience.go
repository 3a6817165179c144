package pacing

import "time"

// impatientFor is how long a queue serves the newest client first after a client has given up.
const impatientFor = time.Second

// overtakesPerHalfClose is how many newer clients may be served first for each queued client that has half-closed its
// connection, and so has probably given up. That client stays in the queue, so without a bound the queue would never
// return to FIFO order. The number is enough to clear a backlog at 90% load.
const overtakesPerHalfClose = 16

// A Patience keeps even a long queue in FIFO order until its clients start giving up. It is for queues whose clients
// may wait indefinitely, where the oldest would otherwise starve. The zero value is ready. It is not safe for
// concurrent use.
type Patience struct {
	gaveUp     time.Time
	halfClosed int // clients in the queue that have probably given up
	overtakes  int // how many newer clients may still be served ahead of the half-closed ones
}

// GiveUp records that a client has left the queue without being served. It is ignored if waited is less than
// [MaxQueueDelay].
func (p *Patience) GiveUp(waited time.Duration) {
	if waited >= MaxQueueDelay {
		p.gaveUp = time.Now()
	}
}

// ServesNewest reports whether the newest client goes first in a queue whose oldest has waited for delay. A nil
// Patience assumes that clients give up.
func (p *Patience) ServesNewest(delay time.Duration) bool {
	return p.ServesNewestFor(delay, impatientFor)
}

// ServesNewestFor is like ServesNewest, but serves the newest first for d after a client has given up.
func (p *Patience) ServesNewestFor(delay, d time.Duration) bool {
	return delay >= MaxQueueDelay && (p == nil || p.overtakes > 0 || time.Since(p.gaveUp) < d)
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
