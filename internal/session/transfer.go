package session

import "github.com/kzfast/kzfast/wsproto"

// An Adopter is a [Service] that can take over the live sessions of its predecessor after a reload.
type Adopter interface {
	// Adopt takes over the session ch from the receiver old, and returns the new receiver, which may be old itself. It
	// returns nil and changes nothing if old belongs to another type of service.
	Adopt(ch Channel, old Receiver) Receiver
}

// Transfer moves the session ch from the receiver old to the service s after a reload, and returns its new receiver. If
// s is another type of service, old sees a close with 1001, and s treats ch as a new client or closes it.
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

// Reassign moves an open session to r; see [Session].Reassign. It reports false, and changes nothing, if the session
// cannot move yet.
func Reassign(c Session, r *Route, holder ClaimHolder) bool {
	if c.IsWaiting() {
		return false
	}
	relist(c, r)
	c.Reassign(r, holder)
	Recount(c)
	return true
}

// relist moves the worker's records and counters for c to the route r.
func relist(c Session, r *Route) {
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

// recount moves an open session from the counters of its current route to the counters of r.
func (e *Entry) recount(r *Route) {
	t := e.Tally
	t.Opened--
	e.Tally = t.worker.tally(r, t.Carrier, t.Dialed)
	e.Tally.Opened++
}

// Reassign moves the stream of a client to the service and the options of r.
func (s *Stream) Reassign(r *Route, _ ClaimHolder) {
	r.Tune(s.t)
	s.t = s.Throttled(s.t, s, s.framing())
	s.recv = Transfer(r.Service, s, s.recv)
}

// ReassignBackend moves the counters of a backend connection to the route to which a reload has moved its client.
func ReassignBackend(backendConn, clientConn Channel) {
	if e := backendConn.entry(); e.Route() != nil && !e.IsReported() {
		e.recount(clientConn.Route())
		fitQueue(backendConn, e.Route())
	}
}

// OriginOf returns the web origin of the client of c, in the form of [Snapshot].Origin.
func OriginOf(c Session) string {
	e := c.entry()
	return e.Worker().origins.name(e.index)
}

// Inspection is a [Passage] that transfers no connections. It is used to take a snapshot of a session that stays in
// this process.
type Inspection struct{}

// Save reports success without passing the connection to another process.
func (Inspection) Save(Transport) (int, bool) { return 0, true }

// Continue does nothing, because there is no inherited connection to restore.
func (Inspection) Continue(int, func(Transport) Handler) {}
