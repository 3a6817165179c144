package resume

import (
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/util/latency"
)

// A Result is the outcome of a resume request.
type Result uint8

// The values of Result. Their order is part of the upgrade snapshot.
const (
	Resumed     Result = iota
	Relayed            // forwarded to the member that owns the session, which counts the final result
	Unknown            // the session has ended, or has never existed
	Denied             // wrong secret, user or service
	TooOld             // the data that the client has missed is no longer buffered
	OwnerGone          // the member that owned the session has died or restarted
	OwnerSilent        // the member that owns the session does not respond; the client may retry
	NumResults
)

// String returns the label of the result in metrics.
func (r Result) String() string {
	return [NumResults]string{"resumed", "relayed", "unknown", "denied", "too_old", "owner_gone", "owner_unreachable"}[r]
}

// Stats holds the resumption counters of one service. It survives reloads, and is safe for any goroutine.
type Stats struct {
	Absent    atomic.Int64  // sessions that wait for their client
	KeptBytes atomic.Int64  // buffer memory of all resumable sessions, absent or connected
	Expired   atomic.Uint64 // sessions whose client did not resume in time
	Evicted   atomic.Uint64 // sessions that were ended to free memory
	Displaced atomic.Uint64 // absent sessions that were ended to free a slot at a connection limit
	Returns   [NumResults]atomic.Uint64
	Gaps      latency.Histogram // time from detecting a lost connection to the resume; see latency.GapScale

	Unresumable [NumObstacles]atomic.Uint64 // streamed responses that could not be made resumable, by reason
}

// A StatsSnapshot carries the counters of [Stats] across a binary upgrade. Its field names are part of the snapshot
// format.
type StatsSnapshot struct {
	Expired, Evicted uint64
	Displaced        uint64
	Returns          []uint64
	Gaps             []byte
	Unresumable      []uint64
}

// Snapshot returns the counters for a binary upgrade. Gauges are omitted, because restoring the sessions rebuilds them.
func (s *Stats) Snapshot() StatsSnapshot {
	k := StatsSnapshot{Expired: s.Expired.Load(), Evicted: s.Evicted.Load(), Displaced: s.Displaced.Load(), Gaps: s.Gaps.Encode()}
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
