package proxy

import (
	"slices"

	"github.com/kzfast/kzfast/internal/session"
)

// Succeed implements [session.Successor]. Pairs whose clients have left finish with the old service.
func (s *Service) Succeed(predecessor session.Service) {
	old, ok := predecessor.(*Service)
	if !ok {
		return
	}
	s.began = old.began // the times in adopted pairs count from it
	s.failovers.restore(old.failovers.snapshot())
	for i := range old.pools {
		for _, r := range old.takeSpares(i) {
			before := r.lease
			s.addSpare(r, r.ch, before.Backend().URI)
			before.Release()
		}
	}
}

// takeSpares removes the prepared connections of a loop from s, which prepares no more.
func (s *Service) takeSpares(loop int) []*spare {
	q := &s.pools[loop]
	list := q.ready
	q.ready, q.stopped = nil, true
	s.prepared.Add(-int64(len(list)))
	return list
}

// IsWaiting implements [session.Waiter].
func (p *pair) IsWaiting() bool { return p.state != stateIdle && !p.isConnected() }

// Adopt implements [session.Adopter].
func (s *Service) Adopt(ch session.Channel, old session.Receiver) session.Receiver {
	p, ok := old.(*pair)
	if !ok {
		return nil
	}
	before := p.lease
	p.s = s
	switch f := p.failover; {
	case f != nil && s.o.Handover == NoHandover:
		f.free()
		p.failover = nil
	case f != nil && f.listed:
		p.listForSweep()
	}
	request := before.Request()
	request.HealthyOnly = p.failover != nil
	p.lease = s.upstreams.NewLease(request)
	if p.far != nil {
		uri := before.Backend().URI
		session.Rehome(p.far, p, p.dialingTo(uri))
		session.Follow(p.far, ch)
		p.claim(uri)
	}
	before.Release() // only now, or a waiting client would take the slot
	p.resume(ch)
	return p
}

// dialingTo returns how WebSockets are opened to a backend, or nil if it is not configured.
func (p *pair) dialingTo(uri string) *session.Dialing {
	i := slices.IndexFunc(p.s.o.Targets, func(t Target) bool { return t.URI == uri })
	if i < 0 {
		return nil
	}
	return p.dialing(&p.s.o.Targets[i])
}

// claim counts the backend connection that a reload has brought. A backend that is not configured any more keeps its
// client until one of them ends.
func (p *pair) claim(uri string) {
	p.state = stateConnected
	p.lease.AcquireAt(p.s.upstreams.Lookup(uri, p.far.RemoteAddr()))
	p.lease.Restored()
	p.far.SetHighWater(p.s.o.MaxPending)
}

// resume applies the limits of the new service to the client of a pair that a reload has brought.
func (p *pair) resume(ch session.Channel) {
	ch.SetHighWater(p.s.o.MaxPending)
	if p.far != nil && p.isConnected() {
		session.PassDeflated(ch, p.far)
	}
	if p.nearPaused || p.farPaused {
		p.w.Loop.Post(p.unpause)
	}
}
