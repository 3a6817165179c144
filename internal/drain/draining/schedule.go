// Package draining has the decisions of a member's drain: how fast and when its clients leave, and whether a load
// balancer will notice. It touches no connection; package gateway carries them out.
package draining

import "time"

// Interval is the pause between two batches of leaving clients.
const Interval = 100 * time.Millisecond

// Batch is how many clients may leave in an interval, for each other member that takes them. 500 a second are a tenth of
// what a member admits on one core, which leaves it time for TLS.
const Batch = 50

const (
	closeLead = 2 * Interval     // for the closing handshakes of the last batch
	moveLead  = 10 * time.Second // for a client to connect elsewhere, with one retry, and get its last responses
)

// A Schedule spreads the departure of clients over the time until a deadline.
type Schedule struct {
	deadline time.Time
	half     time.Duration // of the whole time
	minBatch int
}

// NewSchedule begins now, with that many open sessions.
func NewSchedule(deadline time.Time, open int) Schedule {
	half := time.Until(deadline) / 2
	return Schedule{deadline: deadline, half: half, minBatch: divideUp(open, max(int(half/Interval), 1))}
}

// Batch returns how many clients leave in an interval: as many as that number of members can take, or more if that
// would need over half of the time.
func (s Schedule) Batch(takers int) int { return max(s.minBatch, Batch*takers) }

// Longest returns how long that many sessions take to close at the slowest rate.
func (s Schedule) Longest(open int) time.Duration {
	return time.Duration(divideUp(open, max(s.minBatch, 1))) * Interval
}

// MustClose reports whether only the time remains that is needed to close the open sessions in batches of that size.
func (s Schedule) MustClose(open, batch int) bool { return s.spare(open, batch) <= closeLead }

// MustMove is MustClose for clients that move, which takes longer.
func (s Schedule) MustMove(open, batch int) bool {
	return s.spare(open, batch) <= min(moveLead, s.half)
}

func (s Schedule) spare(open, batch int) time.Duration {
	return time.Until(s.deadline) - time.Duration(divideUp(open, batch))*Interval
}

func divideUp(a, b int) int { return (a + b - 1) / b }
