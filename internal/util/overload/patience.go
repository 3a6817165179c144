package overload

import "time"

// impatientFor is how long the newest are served first after a client has given up.
const impatientFor = time.Second

// A Patience keeps a long queue in the order of arrival until its clients give up. It is for queues whose clients may wait
// indefinitely, of which the oldest would otherwise starve. The zero value is ready. It is not safe for concurrent use.
type Patience struct {
	gaveUp   time.Time
	doubtful int // clients in the queue that have probably given up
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
	return delay >= MaxDelay && (p == nil || p.doubtful > 0 || time.Since(p.gaveUp) < impatientFor)
}
