package proxy

import (
	"net/netip"
	"reflect"
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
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

// InheritQueue has the clients that wait for a backend of the predecessor wait for one of s, unless s would have
// prepared their connections in another way.
func (s *Service) InheritQueue(predecessor any) {
	old, ok := predecessor.(*Service)
	if !ok {
		return
	}
	a, b := &old.o, &s.o
	isNewKind := func(t Target) bool { return !slices.ContainsFunc(a.Targets, t.speaksLike) }
	if a.Handover == b.Handover && a.Forwarding.Client == b.Forwarding.Client && (a.Head == nil) == (b.Head == nil) &&
		reflect.DeepEqual(a.Request, b.Request) && !slices.ContainsFunc(b.Targets, isNewKind) {
		old.upstreams.HandOver(s.upstreams)
	}
}

// speaksLike reports whether both targets use the same protocol, with or without TLS.
func (t Target) speaksLike(other Target) bool {
	if t.WebSocket != nil && other.WebSocket != nil {
		return t.WebSocket.Emulated == other.WebSocket.Emulated
	}
	return t.WebSocket == other.WebSocket && (t.Datagrams == nil) == (other.Datagrams == nil) && (t.HTTP == nil) == (other.HTTP == nil)
}

// serviceOf returns the service whose backends l is for. After a wait, that may be one of a later generation.
func serviceOf(l *upstream.Lease) *Service { return l.Owner().(*Service) }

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
	p.moveTo(s)
	admitted := p.updateHead(ch)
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
	if !admitted {
		p.end(wsproto.CodePolicyViolation, "")
	}
	return p
}

// updateHead adds or drops the head after a reload that has toggled [Options.Head], and reports false if that refuses
// the client. ch is nil for a client that has left, whose address is no longer known.
func (p *pair) updateHead(ch session.Channel) bool {
	switch {
	case p.s.o.Head == nil:
		p.head = nil
	case p.head == nil:
		client := netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
		if ch != nil {
			client = ch.RemoteAddr()
		}
		user, _ := session.LoginOf(ch)
		head := p.s.o.Head(client, &session.Open{Principal: user})
		if head == nil {
			return false
		}
		p.head = &head
	}
	return true
}

// moveTo makes p a pair of s, which it may be already.
func (p *pair) moveTo(s *Service) {
	if p.s == s {
		return
	}
	p.s = s
	switch f := p.failover; {
	case f != nil && s.o.Handover == NoHandover:
		f.free()
		p.failover = nil
	case f != nil && f.listed:
		p.listForSweep()
	}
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
