package members

import "time"

// This file computes the timing of a graceful drain: how fast and when clients are disconnected, and how long a
// load balancer needs to notice. It touches no connection; package drain does that.

// DrainInterval is the pause between two batches of leaving clients.
const DrainInterval = 100 * time.Millisecond

// DrainBatch is how many clients a drain disconnects per [DrainInterval], for each other member that accepts clients.
// That makes 500 a second, a tenth of what a member can admit on one core, which leaves it time for TLS.
const DrainBatch = 50

const (
	closeLead = 2 * DrainInterval // Time reserved for the closing handshakes of the last batch
	moveLead  = 10 * time.Second  // Time reserved for a client to connect elsewhere, with one retry, and get its last responses
)

// A DrainSchedule spreads the departure of clients over the time until a deadline.
type DrainSchedule struct {
	deadline time.Time
	half     time.Duration // Half of the time from the start of the drain to the deadline.
	minBatch int
}

// NewDrainSchedule returns the schedule of a drain that starts now and must end by deadline. open is the number of open
// sessions.
func NewDrainSchedule(deadline time.Time, open int) DrainSchedule {
	half := time.Until(deadline) / 2
	return DrainSchedule{deadline: deadline, half: half, minBatch: divideUp(open, max(int(half/DrainInterval), 1))}
}

// Batch returns how many clients to disconnect per [DrainInterval]. peers is the number of other members that accept
// clients. The result exceeds their usual rate if the drain would otherwise need more than half of its time.
func (s DrainSchedule) Batch(peers int) int { return max(s.minBatch, DrainBatch*peers) }

// Longest returns the maximum time that closing the given number of open sessions takes, at the minimum batch size.
func (s DrainSchedule) Longest(open int) time.Duration {
	return time.Duration(divideUp(open, max(s.minBatch, 1))) * DrainInterval
}

// MustClose reports whether the drain has to start closing sessions now to meet its deadline, given the number of open
// sessions and the number that it closes per [DrainInterval].
func (s DrainSchedule) MustClose(open, batch int) bool { return s.slack(open, batch) <= closeLead }

// MustMove reports whether the drain has to ask clients now to reconnect to another member, given the number of open
// sessions and the number that it asks per [DrainInterval]. It reserves up to 10 s before the deadline for
// reconnecting.
func (s DrainSchedule) MustMove(open, batch int) bool {
	return s.slack(open, batch) <= min(moveLead, s.half)
}

func (s DrainSchedule) slack(open, batch int) time.Duration {
	return time.Until(s.deadline) - time.Duration(divideUp(open, batch))*DrainInterval
}
