package checked

import "time"

// watchInterval is how often [Watch] checks the quarantines. It is short, so that checks run even during brief
// end-to-end tests.
const watchInterval = 100 * time.Millisecond

// Watch verifies the quarantines periodically, and never returns. It is for a process that may be killed while most
// entries are still quarantined. A caller that knows when the work is over uses [Flush] instead.
func Watch() {
	for range time.Tick(watchInterval) {
		buffers.findFault().finish()
		structs.findFault().finish()
	}
}

// findFault removes the oldest entry that has been written to, if there is one.
func (q *quarantine) findFault() verdict {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range q.queue {
		if q.held[e.address()] == e && e.findWrite() != "" {
			return q.remove(e)
		}
	}
	return verdict{}
}
