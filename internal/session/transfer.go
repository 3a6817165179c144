package session

import "github.com/kzfast/kzfast/wsproto"

// An Adopter is a [Service] that takes over the conversations of its predecessor in the same process as they are.
type Adopter interface {
	// Adopt returns the receiver that continues the work of old, which may be old itself. It returns nil and changes
	// nothing if old belongs to another kind of service.
	Adopt(ch Channel, old Receiver) Receiver
}

// A Waiter is a [Receiver] or [Visitor] that at times cannot change its service, as while it connects to a backend.
type Waiter interface{ IsWaiting() bool }

// IsWaiting reports whether served, a [Receiver] or [Visitor], has to stay with its service for the moment.
func IsWaiting(served any) bool {
	w, ok := served.(Waiter)
	return ok && w.IsWaiting()
}

// CanMove reports whether c can change its service now. A [Wrapper] may hold it back too.
func CanMove(c Conversation) bool { return !IsWaiting(outermost(c)) }

// Transfer gives the conversation of ch to s, and returns its new receiver. A service of another kind begins as it does
// after an upgrade, and the old one sees the client leave.
func Transfer(s Service, ch Channel, old Receiver) Receiver {
	if a, ok := s.(Adopter); ok {
		if recv := a.Adopt(ch, old); recv != nil {
			return recv
		}
	}
	old.Closed(ch, wsproto.CodeGoingAway, nil)
	c, ok := s.(Continuer)
	if !ok {
		ch.Close(wsproto.CodeServiceRestart, "")
	} else if recv := c.Continue(ch, nil, nil); recv != nil {
		return recv
	}
	return Discard{}
}

// Reassign makes c a conversation of r as far as lists and counts go.
func Reassign(c Conversation, r *Route) {
	e := c.entry()
	w := e.Worker()
	if from, to := e.Route().state(), r.state(); from != to {
		from.sessions.AddOn(w.Index, -1)
		to.sessions.AddOn(w.Index, 1)
	}
	e.recount(r)
	w.followOwners(c)
	if _, known := w.clients[e]; w.Ended == nil {
		delete(w.clients, e)
	} else if !known && e.Tally.Carrier != Requests {
		w.clients[e] = c.RemoteAddr()
	}
}

// recount moves an open conversation to the tally of r.
func (e *Entry) recount(r *Route) {
	t := e.Tally
	t.Opened--
	e.Tally = t.worker.tally(r, t.Carrier, t.Dialed)
	e.Tally.Opened++
}

// Reassign moves the WebSocket of a client to the service and the options of r.
func (s *WebSocket) Reassign(r *Route) {
	Reassign(s, r)
	s.applyOptions(r)
	recv := &s.recv
	if h, ok := s.recv.(*heartbeat); ok {
		recv = &h.Receiver
	}
	*recv = Transfer(r.Service, s, *recv)
	s.cutIfOrphaned()
}

// applyOptions makes the options of r those of the client's connection.
func (s *WebSocket) applyOptions(r *Route) {
	if x := s.extra; x != nil && x.deflate != nil {
		fresh := newCompression(&r.Options)
		x.deflate.limits, x.deflate.out.off, x.deflate.passes = fresh.limits, fresh.out.off, false
	}
	r.Tune(s.t)
	s.t = s.Throttled(s.t, s, Frames)
	s.silence.allow(s.Worker(), r.Options.Inactivity)
	s.arm()
}

// Reassign moves the stream of a client to the service and the options of r.
func (s *Stream) Reassign(r *Route) {
	Reassign(s, r)
	r.Tune(s.t)
	s.t = s.Throttled(s.t, s, s.framing())
	s.recv = Transfer(r.Service, s, s.recv)
}

// Rehome gives an established connection to a backend a new receiver. d and to are how WebSockets to that backend are opened
// from now on, or nil if the backend is not configured any more.
func Rehome(far Channel, recv Receiver, d *Dialing, to DialInfo) {
	switch far := far.(type) {
	case *Stream:
		far.recv = recv
	case *WebSocket:
		if d == nil {
			d = &Dialing{Inactivity: far.extra.dialed.Inactivity}
		}
		far.recv, far.extra.dialed.Dialing = recv, d
		far.silence.allow(far.Worker(), d.Inactivity)
		if far.State == StateOpen {
			far.arm()
		}
	case *Emulated:
		far.recv = recv
		if d != nil && d.Emulated { // else it needs the old one for its further requests
			to.Addr = far.to.Addr
			far.Dialing, far.to = d, to
		}
	}
}

// Follow counts far, a connection to a backend, with the route to which its client near has been reassigned.
func Follow(far, near Channel) {
	f, isFar := far.(Conversation)
	n, isNear := near.(Conversation)
	if isFar && isNear && f.entry().Route() != nil && !f.entry().told {
		f.entry().recount(n.entry().Route())
		fitQueue(far, n.entry().Route())
	}
}

// OriginOf returns the origin of the page that the client of c runs in, as in [Kept].
func OriginOf(c Conversation) string {
	e := c.entry()
	return e.Worker().origins.name(e.index)
}

// Inspection is the [Passage] for a look at a conversation that stays in this process.
type Inspection struct{}

// Keep implements [Passage].
func (Inspection) Keep(Transport) (int, bool) { return 0, true }

// Continue implements [Passage].
func (Inspection) Continue(int, func(Transport) Handler) {}
