package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

func init() { columns.Register("proxies", new(LoopSnapshot)) }

// A LoopSnapshot is the snapshot of the service's state on one loop, apart from its connected clients.
type LoopSnapshot struct {
	Leaving  []PairSnapshot // Leaving has the pairs that still deliver data of a client that has left.
	Prepared []IdleConnSnapshot
	BackEnds []outage.KeptBackEnd   // BackEnds has the failure statistics. It is set only in the first loop's snapshot.
	Gone     bool                   // Gone says that no backend is reachable. It is set only in the first loop's snapshot.
	Places   *upstream.Snapshot     // Places has the health of the backends. It is set only in the first loop's snapshot.
	Moves    *HandoverStatsSnapshot // Moves has the handover statistics. It is set only in the first loop's snapshot.
}

// An IdleConnSnapshot is the snapshot of a backend connection that was opened in advance, and has no client yet.
type IdleConnSnapshot struct {
	BackEnd  string // BackEnd is the URI of the backend.
	Far      any
	Greeting []byte
}

// SnapshotLoopState returns a *[LoopSnapshot], the snapshot of the service's state on the loop of w, for a binary
// upgrade.
func (s *Service) SnapshotLoopState(w *session.Worker, pass session.Passage) any {
	q, k := &s.pools[w.Index], new(LoopSnapshot)
	for p := range q.orphans {
		one, ok := p.snapshot(pass)
		if !ok {
			continue
		}
		one.Left = new(LeaverSnapshot)
		if frame := p.teardown().up.frame; frame.code != 0 {
			one.Left.HasBye, one.Left.Code, one.Left.Reason = true, frame.code, frame.reason
		}
		if p.backend != nil && p.backend.Route() != nil {
			one.Left.Service, one.Left.Accept = p.backend.Route().Name, p.backend.Route().Accept
		}
		k.Leaving = append(k.Leaving, one)
	}
	for _, r := range q.ready {
		if backend, ok := r.ch.Snapshot(pass); ok {
			k.Prepared = append(k.Prepared, IdleConnSnapshot{r.lease.URI(), backend, r.greeting})
		}
	}
	if w.Index == 0 {
		k.BackEnds = outage.Snapshot(s.stats())
		if s.upstreams.OwnsPool() {
			k.Places, k.Gone = s.upstreams.Snapshot()
		}
		k.Moves = s.handovers.snapshot()
	}
	return k
}

// RestoreLoopState restores the service's state on the event loop of w after a binary upgrade: backend connections
// without a client, backend health and statistics. It reports false if the snapshot comes from another type of service.
func (s *Service) RestoreLoopState(w *session.Worker, snapshot any, pass session.Passage) bool {
	k, ok := snapshot.(*LoopSnapshot)
	if !ok {
		return false
	}
	for i := range k.Leaving {
		s.restoreOrphan(w, &k.Leaving[i], pass)
	}
	for i := range k.Prepared {
		s.restoreIdleConn(w, &k.Prepared[i], pass)
	}
	outage.Restore(s.stats(), k.BackEnds)
	if k.Places != nil && s.upstreams.OwnsPool() {
		s.upstreams.Restore(k.Places)
	}
	if k.Moves != nil {
		s.handovers.restore(k.Moves)
	}
	if k.BackEnds != nil && s.upstreams.OwnsPool() {
		s.upstreams.RestoreAvailability(k.Gone, k.BackEnds)
	}
	return true
}

// restoreOrphan restores a pair whose client has left, so that its remaining messages reach the backend.
func (s *Service) restoreOrphan(w *session.Worker, k *PairSnapshot, pass session.Passage) {
	p := s.restorePair(w, k)
	if !p.updatePreamble(nil) {
		return
	}
	s.trackOrphan(p)
	if p.restoreBackend(k, pass) && k.Far != nil && k.Left.Accept != "" {
		session.CountOrphanedBackend(p.backend, k.Left.Service, k.Left.Accept)
	}
	if p.backend == nil && p.state != stateQueued {
		s.untrackOrphan(p)
	}
}

// trackOrphan tracks a pair whose client has left, until its remaining data has reached the backend.
func (s *Service) trackOrphan(p *pair) {
	q := &s.pools[p.w.Index]
	if q.orphans == nil {
		q.orphans = make(map[*pair]struct{})
	}
	q.orphans[p] = struct{}{}
	p.w.SetHolding(p, p.early != nil)
}

func (s *Service) untrackOrphan(p *pair) {
	delete(s.pools[p.w.Index].orphans, p)
	p.w.SetHolding(p, false)
}

// restoreIdleConn returns a pre-opened backend connection to the idle pool after a binary upgrade.
func (s *Service) restoreIdleConn(w *session.Worker, k *IdleConnSnapshot, pass session.Passage) {
	r := &idleConn{w: w, greeting: k.Greeting, up: true, began: time.Now(), lease: s.upstreams.NewLease(upstream.Request{Framed: true})}
	backend := session.RestoreBackendConn(w, k.Far, nil, session.DialInfo{}, r, pass)
	if backend == nil {
		return
	}
	r.ch = streamOf(backend)
	r.lease.Restore(k.BackEnd, backend.RemoteAddr())
	s.addIdleConn(r)
}
