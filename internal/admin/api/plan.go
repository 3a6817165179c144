package api

import "time"

// A DrainPlan is what a drain or a shutdown of a member would do with the member's present settings.
type DrainPlan struct {
	Finishes  bool          // kz:drain.mode is finish
	Linger    time.Duration // how long a drain goes on accepting new clients
	Timeout   time.Duration // kz:drain.timeout, which limits a shutdown
	Objection string        // why a drain needs force, or ""
}

// A Fallback is what is left to one service, or to one pool, after the drain of a backend.
type Fallback struct {
	Service    string
	Servers    []Replacement
	CanRelay   bool // another member relays clients to a server that this one cannot reach
	NeedsForce bool
}

// A Replacement is a server that could get the clients of a drained backend.
type Replacement struct {
	URI     string
	Fitness Fitness
	Finding string // what is known about it, such as "responds"
}

// Fitness says whether a [Replacement] can serve clients.
type Fitness uint8

// The values of Fitness.
const (
	Unproven Fitness = iota // it is unchecked, its check was inconclusive, or it fails some of its clients
	Fit
	Unfit
)
