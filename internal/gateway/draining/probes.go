package draining

import (
	"sync/atomic"
	"time"
)

// probeWindow holds two probes of a load balancer that asks every 30 s, the slowest common default.
const probeWindow = 65 * time.Second

// Probes remembers when the member was last asked whether it is ready. Safe for any goroutine.
type Probes struct{ previous, latest atomic.Int64 } // Unix nanoseconds

// Record notes a readiness probe.
func (p *Probes) Record() { p.previous.Store(p.latest.Swap(time.Now().UnixNano())) }

// AreRegular reports whether something polls the member's readiness, and so will notice a drain. A single probe, as from
// a script that waits for the start, does not count.
func (p *Probes) AreRegular() bool { return time.Since(time.Unix(0, p.previous.Load())) < probeWindow }

// Snapshot returns the state for an upgrade.
func (p *Probes) Snapshot() (previous, latest int64) { return p.previous.Load(), p.latest.Load() }

// Restore continues from a snapshot.
func (p *Probes) Restore(previous, latest int64) {
	p.previous.Store(previous)
	p.latest.Store(latest)
}
