package session

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A Snapshot is the snapshot of a session, which a binary upgrade passes to the new process. Other releases read the
// snapshot types, so a type may gain fields, but no field may change its meaning.
type Snapshot struct {
	Route        int // Route is the number of the session's route in the snapshot.
	Carrier      Carrier
	ID           uint32
	Age          time.Duration
	In, Out      Volume
	Done         Workload // Done estimates how long the client has spent processing what it was sent; see [Output.Done].
	State        State
	Arrival      Arrival
	User         string
	Origin       string // Origin is the client's web origin, "" if it has none, or [OtherOrigin].
	Target       Target
	Access       *Access // Access is nil if there is no access log.
	Paused       bool    // Reading from the client is paused for backpressure.
	IsIncomplete bool    // Messages of the session may have been lost.
	What         any     // What is the protocol-specific state that [Session].Snapshot has returned.
}

// A Passage carries the connections of one loop from the old process to the new one during a binary upgrade.
type Passage interface {
	// Save adds t to the snapshot, and returns the number that identifies it there. It reports false if t cannot be
	// passed on.
	Save(t Transport) (number int, ok bool)
	// Continue restores the connection for which Save returned number, and calls open to get its handler. It does not
	// call open if the connection was not inherited.
	Continue(number int, open func(Transport) Handler)
}

// CanReadSnapshot reports whether the new process of a binary upgrade can read the given version of the snapshot
// format.
func CanReadSnapshot(p Passage, version byte) bool {
	next, canTell := p.(interface{ Reads(version byte) bool })
	return !canTell || next.Reads(version)
}

// A Continuer is a [Service] that can restore its sessions after a binary upgrade.
type Continuer interface {
	// Continue is called instead of Open for a session that the old process began, with the snapshot of the session's
	// receiver. If the snapshot comes from another type of service, the session is between messages, and the service
	// treats it as a new client.
	Continue(ch Channel, snapshot any, p Passage) Receiver
}

// Snapshot returns the snapshot of c, or nil if c has ended. It reports false if the new process cannot take c over.
func (w *Worker) Snapshot(c Session, p Passage) (k *Snapshot, ok bool) {
	e := c.entry()
	if e.IsReported() || e.State == StateEnded {
		return nil, true
	}
	k = &Snapshot{Carrier: e.Tally.Carrier, ID: e.id, Age: e.Age(), In: e.In, Out: e.Out.Volume(), State: e.State, Arrival: e.Arrival, User: w.users[e], Origin: w.origins.name(e.index)}
	k.Target, k.Access, k.Done = w.targets[e], w.accessOf(c), e.Out.Done(w, ClientSide)
	k.Paused, k.IsIncomplete = e.isPaused(), e.IsIncomplete()
	k.What, ok = c.Snapshot(p)
	return k, ok
}

// Busy reports whether the session is paused or in the middle of a message, so that only a service of the same type
// can take it over.
func (k *Snapshot) Busy() bool {
	b, ok := k.What.(interface{ Busy() bool })
	isInMessage := ok && b.Busy()
	return k.Paused || isInMessage
}

// Continue adds c to the worker as a session of r, and restores its ID, counters and login from the snapshot k.
func (w *Worker) Continue(c Session, k *Snapshot, r *Route) {
	w.Add(c, r, k.Carrier)
	e := c.entry()
	e.id, e.In, e.State, e.Arrival = k.ID, k.In, k.State, k.Arrival
	e.Out.Restore(w, ClientSide, k.Out, k.Done)
	e.began -= uint32(k.Age / Tick)
	w.ComesFrom(c, []byte(k.Origin))
	w.SetTarget(c, k.Target)
	if k.User != "" {
		w.users[e] = k.User
	}
	if k.Access != nil {
		w.setAccess(e, *k.Access)
	}
	if k.IsIncomplete {
		e.marks |= incomplete
	}
	if k.Paused {
		e.Pauses()
	}
	w.followOwners(c)
	Recount(c)
}

// Resume attaches ch to the service of r after a binary upgrade, and returns the receiver that the service restores
// from the snapshot. If the service cannot take the session over, the session is closed and counted as lost.
func (r *Route) Resume(ch Channel, snapshot any, p Passage) Receiver {
	s, ok := r.Service.(Continuer)
	if !ok {
		ch.Close(wsproto.CodeServiceRestart, "")
	} else if recv := s.Continue(ch, snapshot, p); recv != nil {
		return recv
	}
	r.Lost.Add(1)
	return Discard{}
}

// CountRestoredBackend counts a restored backend connection under the route of its client, as [Serves] does for a new
// connection.
func CountRestoredBackend(backendConn, clientConn Channel) {
	Serves(backendConn, clientConn)
	backend, client := backendConn.entry(), clientConn.entry()
	backend.began = client.began // The client's start time is a close enough estimate.
	if backend.Out.IsEmpty() {
		// The snapshot may lack the counters, so assume that the backend has yet to read all that the client has sent.
		backend.In = client.Out.Volume()
		backend.Out.Restore(backend.Worker(), BackendSide, client.In, Workload{})
	}
}

// A KeptTally saves one event loop's session and traffic counters for one route and protocol across a binary upgrade.
type KeptTally struct {
	Route   int // Route is the number of the route in the snapshot, or -1 for none.
	Carrier Carrier
	Dialed  bool
	Counts  Counts // Counts omits the last error, which is in Fault and FaultAt.
	Fault   string // Fault is the text of the last error, or "" if there was none.
	FaultAt time.Time
}

// SnapshotCounters returns a snapshot of the worker's counters. number maps a route to its number in the snapshot.
func (w *Worker) SnapshotCounters(number func(*Route) int) []KeptTally {
	list := make([]KeptTally, 0, len(w.counters))
	for _, t := range w.counters {
		k := KeptTally{Route: -1, Carrier: t.Carrier, Dialed: t.Dialed, Counts: *t.Counts}
		if t.Route != nil {
			k.Route = number(t.Route)
		}
		if t.LastFault != nil {
			k.Fault, k.FaultAt = t.LastFault.Error(), t.LastFaultAt
		}
		k.Counts.LastFault, k.Counts.LastFaultAt = nil, time.Time{}
		k.Counts.Buffered, k.Counts.Queued = 0, 0
		list = append(list, k)
	}
	return list
}

// A counterName identifies a set of session counters by names that stay the same across a binary upgrade.
type counterName struct {
	service, accept string
	by              Carrier
	dialed          bool
}

func (t *Tally) name() counterName {
	l := counterName{by: t.Carrier, dialed: t.Dialed}
	if t.Route != nil {
		l.service, l.accept = t.Route.Name, t.Route.Accept
	}
	return l
}

// RestoreCounters adds the counters saved before a binary upgrade to those of w, and calls resume to restore the
// sessions. route maps a route number of the snapshot to its route. Sessions that are not restored count as closed by
// the server, which keeps the gauges right.
func (w *Worker) RestoreCounters(list []KeptTally, route func(number int) *Route, resume func()) {
	missing := make(map[counterName]int64)
	heirs := make(map[counterName]*Tally)
	for _, k := range list {
		if k.Fault != "" {
			k.Counts.LastFault, k.Counts.LastFaultAt = errors.New(k.Fault), k.FaultAt
		}
		t, open := w.tally(route(k.Route), k.Carrier, k.Dialed), k.Counts.Open()
		k.Counts.Opened -= open // Each open session is counted again when it is restored.
		t.Counts.Add(&k.Counts)
		missing[t.name()] += int64(open)
		heirs[t.name()] = t
	}
	for _, t := range w.counters {
		missing[t.name()] += int64(t.Opened)
	}
	resume()
	for _, t := range w.counters {
		missing[t.name()] -= int64(t.Opened)
	}
	for l, n := range missing {
		if n > 0 {
			heirs[l].Opened += uint64(n)
			heirs[l].Closed[ByServer] += uint64(n)
		}
	}
}

// AbortRestore removes a session whose restoration has failed halfway, and counts it as ended by a fault.
func (w *Worker) AbortRestore(c Session) {
	if e := c.entry(); !e.IsReported() {
		e.Ends(ByFault)
		w.Answered(c)
	}
	w.Remove(c)
}

// Uptime returns how long the worker has run, including the time before any binary upgrades.
func (w *Worker) Uptime() time.Duration { return w.clock.read(w.Loop).uptime }

// SetUptime restores the uptime of the old process. It must be called before any session is restored.
func (w *Worker) SetUptime(d time.Duration) {
	w.clock.began = w.Loop.Now().Add(-max(d, w.Uptime()))
	w.clock.isSet = false
}

// Evict begins to close a session that cannot survive a binary upgrade. It does nothing if c is already closing.
func Evict(c Session) {
	if c.entry().State == StateOpen {
		c.Evict()
	}
}

// Evict implements [Session]. It resets the connection, because the peer would take a FIN for the regular end of the
// data.
func (s *Stream) Evict() {
	s.Abort()
	s.finish(wsproto.CodeAbnormal)
}

// IsClosing reports whether the session has begun to close.
func (e *Entry) IsClosing() bool { return e.State != StateOpen }

// A RequestSnapshot is the snapshot of an HTTP request that has been served in part.
type RequestSnapshot struct {
	Stream int
	Held   []byte // Held has the bytes that were read but not processed yet.

	Via                          uint8
	Legacy, Upgrade, Close, Head bool
	Carrier                      Carrier
	CORS                         []byte
	Renewed                      []byte // Renewed has the cookies that an authentication server has set.

	Took                      time.Duration // Took is how long the request has lasted so far.
	Recorded                  bool          // The request goes into the access log, with the following fields.
	Method, Path, Agent, User string
	Access                    Access
}

// CountOrphanedBackend counts a restored backend connection whose client has left, under the service and accept URI
// that the client used.
func CountOrphanedBackend(backendConn Channel, service, accept string) {
	e := backendConn.entry()
	by := dialedBy(backendConn)
	for k, t := range e.Worker().counters {
		if k.dialed && k.by == by && t.Route != nil && t.Route.Name == service && t.Route.Accept == accept {
			e.Tally = t
			t.Opened++
			e.began = e.Worker().moment()
			return
		}
	}
}

// A Claim counts an upgraded HTTP connection towards the load of its backend, until Disconnected is called.
type Claim interface {
	Disconnected()
	// Placement returns which backend the connection uses, for a snapshot.
	Placement() Placement
	// ClosedEarly records that the backend has closed the WebSocket with an error, just after accepting it.
	ClosedEarly()
}

// A Placement records which backend an upgraded HTTP connection uses, and the hash or sticky-session key that selected
// it.
type Placement struct {
	Backend   string         // Backend is the URI of the backend.
	HashKey   uint64         // HashKey is the key by which the backend was chosen, or 0.
	Pin       uint64         // Pin ties the client's sticky session to the backend, or is 0.
	RelayedTo netip.AddrPort // RelayedTo is the backend's address if the connection goes through another member.
}

// A ClaimHolder is a service that can take over the per-backend load accounting of upgraded HTTP connections after a
// reload or a binary upgrade.
type ClaimHolder interface {
	// RestoreClaim counts a connection inherited in a binary upgrade towards the load of its backend. peer is the
	// connection's remote address.
	RestoreClaim(p Placement, peer netip.AddrPort) Claim
	// MigrateClaim moves a connection's share of backend load to this service after a reload. claim is a [Claim], or the
	// handler of a request in flight, which finishes under its old service.
	MigrateClaim(claim any)
}
