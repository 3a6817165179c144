package resume

import (
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/util/latency"
)

// A Result is what has become of a return.
type Result uint8

// The results. Their order is part of the upgrade snapshot.
const (
	Resumed     Result = iota
	Relayed            // to the owner, which counts its result
	Unknown            // the session has ended, or has never existed
	Denied             // wrong secret, user or service
	TooOld             // what the client lacks is not kept any more
	OwnerGone          // the owner has died or restarted
	OwnerSilent        // it is a member, but does not respond; the client may try again
	NumResults
)

// String returns the label of the result in metrics.
func (r Result) String() string {
	return [NumResults]string{"resumed", "relayed", "unknown", "denied", "too_old", "owner_gone", "owner_unreachable"}[r]
}

// Stats are the counts of one service. They outlast reloads, and are safe for any goroutine.
type Stats struct {
	Absent    atomic.Int64  // sessions that wait for their client
	KeptBytes atomic.Int64  // memory of their buffers, and of those of connected clients
	Expired   atomic.Uint64 // sessions whose client did not return in time
	Evicted   atomic.Uint64 // sessions that ended because the memory budget was spent
	Displaced atomic.Uint64 // absent sessions that gave way at a connection limit
	Returns   [NumResults]atomic.Uint64
	Gaps      latency.Histogram // from the noticed loss of a connection to the return; see latency.GapScale

	Unresumable [NumObstacles]atomic.Uint64 // streamed responses
}

// A StatsSnapshot has the counters of [Stats] across an upgrade. Its field names are part of the saved state.
type StatsSnapshot struct {
	Expired, Evicted uint64
	Displaced        uint64
	Returns          []uint64
	Gaps             []byte
	Unresumable      []uint64
}

// Snapshot returns the counters. The gauges follow from the sessions that are restored.
func (s *Stats) Snapshot() StatsSnapshot {
	k := StatsSnapshot{Expired: s.Expired.Load(), Evicted: s.Evicted.Load(), Displaced: s.Displaced.Load(), Gaps: s.Gaps.Keep()}
	for i := range s.Returns {
		k.Returns = append(k.Returns, s.Returns[i].Load())
	}
	for i := range s.Unresumable {
		k.Unresumable = append(k.Unresumable, s.Unresumable[i].Load())
	}
	return k
}

// Restore adds the counters of the old process.
func (s *Stats) Restore(k *StatsSnapshot) {
	s.Expired.Add(k.Expired)
	s.Evicted.Add(k.Evicted)
	s.Displaced.Add(k.Displaced)
	for i, n := range k.Returns[:min(len(k.Returns), len(s.Returns))] {
		s.Returns[i].Add(n)
	}
	for i, n := range k.Unresumable[:min(len(k.Unresumable), len(s.Unresumable))] {
		s.Unresumable[i].Add(n)
	}
	s.Gaps.Continue(k.Gaps)
}
