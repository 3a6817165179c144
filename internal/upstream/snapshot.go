package upstream

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// A Snapshot saves the health of a [Pool] across a binary upgrade. Its field names are part of the saved format.
type Snapshot struct {
	Places []EndpointSnapshot // the endpoints that are down
	Tested []EndpointSnapshot // the endpoints that have had an active check; if empty, all count as tested
	Stats  []EndpointStats    // the statistics of each address, for backends that have several

	Handshakes []EndpointHandshakes // the handshake latency of each endpoint that has accepted a handshake
}

// IsEmpty reports whether there is nothing to restore.
func (s *Snapshot) IsEmpty() bool {
	return len(s.Places)+len(s.Tested)+len(s.Stats)+len(s.Handshakes) == 0
}

// EndpointHandshakes saves the WebSocket handshake latency and peak rate of one [Endpoint] across a binary upgrade.
type EndpointHandshakes struct {
	Endpoint EndpointSnapshot
	Learned  pacing.HandshakesSnapshot
}

// EndpointStats are the statistics of one [Endpoint] in a [Snapshot].
type EndpointStats struct {
	Endpoint EndpointSnapshot
	Stats    []outage.KeptBackEnd
}

// An EndpointSnapshot identifies an [Endpoint] across a binary upgrade, by its backend's URI and its address.
type EndpointSnapshot struct {
	URI  string
	Addr netip.AddrPort
}

// Snapshot saves the health and statistics of the endpoints for a binary upgrade. unavailable is true if all were last
// reported down.
func (p *Pool) Snapshot() (s *Snapshot, unavailable bool) {
	s, r := new(Snapshot), p.current()
	for _, e := range slices.Concat(r.candidates, r.failed) {
		if len(r.of(e.Backend).endpoints) > 1 {
			s.Stats = append(s.Stats, EndpointStats{EndpointSnapshot{e.Backend.URI, e.Addr}, outage.Snapshot([]*Stats{e.stats})})
		}
		if learned, ok := e.pacer.Handshakes.Snapshot(); ok {
			s.Handshakes = append(s.Handshakes, EndpointHandshakes{EndpointSnapshot{e.Backend.URI, e.Addr}, learned})
		}
		if e.isDown() {
			s.Places = append(s.Places, EndpointSnapshot{e.Backend.URI, e.Addr})
		}
		if p.o.ActiveChecks && !e.untested.Load() {
			s.Tested = append(s.Tested, EndpointSnapshot{e.Backend.URI, e.Addr})
		}
	}
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	return s, p.health.unavailable
}

// Restore loads the health and statistics that were saved before a binary upgrade. With active health checks, endpoints
// that s does not know count as untested until their first probe. It must be called before Start.
func (p *Pool) Restore(s *Snapshot) {
	stats, down, tested := make(map[EndpointSnapshot][]outage.KeptBackEnd), make(map[EndpointSnapshot]bool), make(map[EndpointSnapshot]bool)
	for _, k := range s.Stats {
		stats[k.Endpoint] = k.Stats
	}
	for _, name := range s.Places {
		down[name] = true
	}
	for _, name := range s.Tested {
		tested[name] = true
	}
	for _, e := range p.current().candidates {
		name := EndpointSnapshot{e.Backend.URI, e.Addr}
		outage.Restore([]*Stats{e.stats}, stats[name])
		switch {
		case down[name]:
			e.apply(connectionFailed)
			if p.o.ActiveChecks { // set a placeholder error until the first probe gives the real reason
				e.failure.Store(&checkFailure{BadResponse("it failed its last health check"), time.Now()})
			}
		case p.o.ActiveChecks && len(s.Tested) > 0 && !tested[name]:
			e.untested.Store(true)
		case p.o.ActiveChecks:
			p.health.notePassed(e)
		}
	}
	p.restoreHandshakes(s.Handshakes)
	p.refresh() // drop failed addresses that DNS omits, before a probe reaches another server that has reused one
}

func (p *Pool) restoreHandshakes(list []EndpointHandshakes) {
	byName := make(map[EndpointSnapshot]pacing.HandshakesSnapshot, len(list))
	for _, k := range list {
		byName[k.Endpoint] = k.Learned
	}
	for _, e := range p.current().candidates {
		if learned, ok := byName[EndpointSnapshot{e.Backend.URI, e.Addr}]; ok {
			e.pacer.Handshakes.Restore(learned)
		}
	}
}

// RestoreAvailability sets whether all backends were down before a binary upgrade, so that they need no probe at
// startup. It does nothing if the pool has a backend that is not among the saved ones. It must be called before Start.
func (p *Pool) RestoreAvailability(unavailable bool, saved []outage.KeptBackEnd) {
	isNew := func(b *Backend) bool {
		return !slices.ContainsFunc(saved, func(k outage.KeptBackEnd) bool { return k.URI == b.URI })
	}
	if slices.ContainsFunc(p.backends, isNew) {
		return
	}
	h, endpoints := &p.health, p.Endpoints()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restored, h.unavailable = true, unavailable
	if !unavailable {
		return
	}
	for _, e := range endpoints {
		e.apply(probeFailed)
	}
}

// StatsOf returns the statistics of backends, for [outage.Snapshot] and [outage.Restore].
func StatsOf(backends []*Backend) (list []*outage.Stats) {
	for _, b := range backends {
		list = append(list, b.Stats)
	}
	return list
}

// HoldQueue makes all clients wait until [Pool.ReleaseQueue], if the pool has a connection or rate limit. A binary
// upgrade restores clients in any order and on all loops at once, so a free slot must not be assigned before the queue
// is complete.
func (p *Pool) HoldQueue() {
	p.queue.isHeld.Store(p.o.Maximum > 0 || p.o.Rate > 0)
}

// ReleaseQueue resumes serving the wait queue, which [Pool.HoldQueue] has paused during a binary upgrade.
func (p *Pool) ReleaseQueue() {
	p.queue.isHeld.Store(false)
	p.queue.dispatch()
}

// WaitStartToWallClock converts the start of a wait from the timeout clock (package runclock) to wall-clock time, for a
// snapshot. Saving the elapsed time instead would change the order of the queue, because each client is saved and
// restored at a different moment.
func WaitStartToWallClock(start time.Time) time.Time {
	now := time.Now()
	return now.Add(start.Sub(runclock.FromReal(now)))
}

// WaitStartFromWallClock converts the start of a wait from the wall-clock time in a snapshot to this process's timeout
// clock (package runclock).
func WaitStartFromWallClock(saved time.Time) time.Time {
	now := time.Now()
	return runclock.FromReal(now).Add(saved.Sub(now))
}

// SnapshotWaitDeadline returns the wall-clock time at which the client's wait for a backend times out, for a snapshot.
// It is zero if the client has not waited.
func (a Admission) SnapshotWaitDeadline() time.Time {
	l := a.lease
	if l.retry == nil || l.retry.deadline.IsZero() {
		return time.Time{}
	}
	return WaitStartToWallClock(l.retry.deadline)
}

// RestoreDeadline sets the deadline that [Admission.SnapshotWaitDeadline] has saved. The queue is ordered by deadline,
// so this also restores the client's position.
func (a Admission) RestoreDeadline(saved time.Time) {
	if !saved.IsZero() {
		a.lease.retryState().deadline = WaitStartFromWallClock(saved)
	}
}

// lookupInherited is like Lookup, for the remote address of a connection that was dialed before a binary upgrade. For a
// Unix socket that address may differ from the configured path: the kernel reports the name that the server has bound,
// which may be relative, or a path in the server's container.
func (p *Pool) lookupInherited(uri string, peer netip.AddrPort) *Endpoint {
	if b := p.backendAt(uri); b != nil && unixsock.Is(peer) {
		if own := b.endpoints(); len(own) == 1 && unixsock.Is(own[0].Addr) {
			return own[0]
		}
	}
	return p.Lookup(uri, peer)
}
