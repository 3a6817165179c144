package session

import (
	"math/rand/v2"
	"sync/atomic"
)

const (
	// maxID is the last session ID before IDs wrap around. SNMP has no larger integers, and earlier releases expect none.
	maxID = 1<<31 - 1

	// A process counts from a random number of nine digits. An ID that an operator has seen before a restart therefore
	// does not name one of the new sessions, even if it comes from a release that counts from 1.
	minFirstID, maxFirstID = 100_000_000, 900_000_000
)

// ids counts the sessions of all loops. Its low 31 bits are the latest ID.
var ids atomic.Uint32

func init() { ids.Store(minFirstID + rand.Uint32N(maxFirstID-minFirstID)) }

// NewID returns the ID for a new session.
func NewID() uint32 { return ids.Add(1) & maxID }

// LastID returns the position of the counter, for [ReserveIDs] and [IsIssuedAfter].
func LastID() uint32 { return ids.Load() }

// IsIssuedAfter reports whether id was issued after [LastID] returned last. The two must be less than 2^30 apart.
func IsIssuedAfter(id, last uint32) bool { return int32((id-last)<<1) > 0 }

// ReserveIDs skips the IDs up to last, which the old process has issued. It never rewinds the counter, because all
// gateways of a process share it.
func ReserveIDs(last uint32) {
	for issued := ids.Load(); issued < last && !ids.CompareAndSwap(issued, last); {
		issued = ids.Load()
	}
}
