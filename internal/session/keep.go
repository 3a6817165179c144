package session

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A Kept is a conversation on its way into the new process. Types
// with this in their name may get more fields; none changes its meaning.
type Kept struct {
	Route        int // number of its route
	Carrier      Carrier
	ID           uint32
	Age          time.Duration
	In, Out      Volume
	Done         Workload // see [Output.Done]
	State        State
	Arrival      Arrival
	User         string
	Origin       string // of the page that the client runs in; "" for none, or [OtherOrigin]
	Target       Target
	Access       *Access // nil without an access log
	Paused       bool    // nothing is read from the client, because somebody cannot follow
	IsIncomplete bool    // see [Entry.Loses]
	What         any     // what it is itself: a pointer to a type that columns.Register knows
}

// A Passage takes the streams of one loop into the new process.
type Passage interface {
	// Keep gives t a number. It reports false when t cannot go on.
	Keep(t Transport) (number int, ok bool)
	// Continue opens the stream of that number as [Loop].Dial does. open is not called when
	// it is not there.
	Continue(number int, open func(Transport) Handler)
}

// Reads reports whether the program that p leads to reads that version of the snapshot.
func Reads(p Passage, version byte) bool {
	next, canTell := p.(interface{ Reads(version byte) bool })
	return !canTell || next.Reads(version)
}

// A Continuer is a [Service] whose conversations can go on in the new process.
type Continuer interface {
	// Continue is Open for a conversation that the old process has begun. kept is what its
	// receiver has kept. If that was one of another type of service, nobody is in the middle
	// of a message, and the service begins as with a new client.
	Continue(ch Channel, kept any, p Passage) Receiver
}

// Keep describes c. It returns nil when c is over, and reports false when c cannot go on.
func (w *Worker) Keep(c Session, p Passage) (k *Kept, ok bool) {
	e := c.entry()
	if e.IsReported() || e.State == StateEnded {
		return nil, true
	}
	k = &Kept{Carrier: e.Tally.Carrier, ID: e.id, Age: e.Age(), In: e.In, Out: e.Out.Volume(), State: e.State, Arrival: e.Arrival, User: w.users[e], Origin: w.origins.name(e.index)}
	k.Target, k.Access, k.Done = w.targets[e], w.accessOf(c), e.Out.Done(w, ClientSide)
	k.Paused, k.IsIncomplete = e.isPaused(), e.IsIncomplete()
	k.What, ok = c.Keep(p)
	return k, ok
}

// Busy reports whether a service of another type cannot go on with the conversation, because
// somebody is in the middle of a message or waits for the service to go on.
func (k *Kept) Busy() bool {
	b, ok := k.What.(interface{ Busy() bool })
	return k.Paused || ok && b.Busy()
}

// Continue lists c, as Add does, with what k knows of it.
func (w *Worker) Continue(c Session, k *Kept, r *Route) {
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

// Resume has the service of r go on with a conversation, and counts it as lost if that cannot.
func (r *Route) Resume(ch Channel, kept any, p Passage) Receiver {
	s, ok := r.Service.(Continuer)
	if !ok {
		ch.Close(wsproto.CodeServiceRestart, "")
	} else if recv := s.Continue(ch, kept, p); recv != nil {
		return recv
	}
	r.Lost.Add(1)
	return Discard{}
}

// StillServes is Serves for a connection that the old process has made.
func StillServes(far, near Channel) {
	Serves(far, near)
	backend, client := far.entry(), near.entry()
	backend.began = client.began // it may be a little younger
	if backend.Out.IsEmpty() {   // its snapshot may lack the counts, and it may have yet to read all that its client has sent
		backend.In = client.Out.Volume()
		backend.Out.Restore(backend.Worker(), BackendSide, client.In, Workload{})
	}
}

// A KeptTally is a [Tally] in the same way.
type KeptTally struct {
	Route   int // -1: none
	Carrier Carrier
	Dialed  bool
	Counts  Counts // without its last fault, which is
	Fault   string // "" for none
	FaultAt time.Time
}

// KeepTallies describes all tallies; number gives the number of a route.
func (w *Worker) KeepTallies(number func(*Route) int) []KeptTally {
	list := make([]KeptTally, 0, len(w.tallies))
	for _, t := range w.tallies {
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

// A tallyName names the tallies in which the conversations of one tally of the old process may go on.
type tallyName struct {
	service, accept string
	by              Carrier
	dialed          bool
}

func (t *Tally) name() tallyName {
	l := tallyName{by: t.Carrier, dialed: t.Dialed}
	if t.Route != nil {
		l.service, l.accept = t.Route.Name, t.Route.Accept
	}
	return l
}

// ContinueTallies adds the counts of the old process to those of w, and calls resume, which continues its conversations.
// route gives the route of a number. Conversations that were open and are not continued count as closed by the server,
// so the gauges show only what is there.
func (w *Worker) ContinueTallies(list []KeptTally, route func(number int) *Route, resume func()) {
	missing := make(map[tallyName]int64)
	heirs := make(map[tallyName]*Tally)
	for _, k := range list {
		k.Counts.LastFault, k.Counts.LastFaultAt = nil, time.Time{} // releases before this one kept the time alone
		if k.Fault != "" {
			k.Counts.LastFault, k.Counts.LastFaultAt = errors.New(k.Fault), k.FaultAt
		}
		t, open := w.tally(route(k.Route), k.Carrier, k.Dialed), k.Counts.Open()
		k.Counts.Opened -= open // each counts itself again as it is continued
		t.Counts.Add(&k.Counts)
		missing[t.name()] += int64(open)
		heirs[t.name()] = t
	}
	for _, t := range w.tallies {
		missing[t.name()] += int64(t.Opened)
	}
	resume()
	for _, t := range w.tallies {
		missing[t.name()] -= int64(t.Opened)
	}
	for l, n := range missing {
		if n > 0 {
			heirs[l].Opened += uint64(n)
			heirs[l].Closed[ByServer] += uint64(n)
		}
	}
}

// Discontinue takes c off the list after its continuation has failed halfway.
func (w *Worker) Discontinue(c Session) {
	if e := c.entry(); !e.IsReported() {
		e.Ends(ByFault)
		w.Answered(c)
	}
	w.Remove(c)
}

// Uptime is for how long w has been there, old processes included.
func (w *Worker) Uptime() time.Duration { return w.clock.read(w.Loop).uptime }

// SetUptime sets it back, before anything is continued.
func (w *Worker) SetUptime(d time.Duration) {
	w.clock.began = w.Loop.Now().Add(-max(d, w.Uptime()))
	w.clock.isSet = false
}

// LastID is that of the latest conversation.
func LastID() uint32 { return ids.Load() }

// ReserveIDs skips the IDs up to last, which the old process has issued. It never rewinds the counter, because all
// gateways of a process share it.
func ReserveIDs(last uint32) {
	for issued := ids.Load(); issued < last && !ids.CompareAndSwap(issued, last); {
		issued = ids.Load()
	}
}

// Evict begins to close c, which an upgrade cannot carry over, unless it is closing already.
func Evict(c Session) {
	if c.entry().State == StateOpen {
		c.Evict()
	}
}

// Evict implements [Session]. A byte stream has no way to say why it ends, and an orderly end would pass for that of its data.
func (s *Stream) Evict() {
	s.Abort()
	s.finish(wsproto.CodeAbnormal)
}

// IsClosing reports whether the end of the conversation has begun.
func (e *Entry) IsClosing() bool { return e.State != StateOpen }

// A KeptRequest is a request of which something has been served, on its way into
// the new process.
type KeptRequest struct {
	Stream int
	Held   []byte // read and not served

	Via                          uint8
	Legacy, Upgrade, Close, Head bool
	Carrier                      Carrier
	CORS                         []byte
	Renewed                      []byte // cookies of an authentication server, since version 5

	Took                      time.Duration // so far
	Recorded                  bool          // for the access log, with what follows
	Method, Path, Agent, User string
	Access                    Access
}

// StillServesAt is [StillServes] for a connection to a back end whose client has gone. It is
// counted with the service and accept URI where it began.
func StillServesAt(far Channel, service, accept string) {
	e := far.entry()
	by := dialedBy(far)
	for k, t := range e.Worker().tallies {
		if k.dialed && k.by == by && t.Route != nil && t.Route.Name == service && t.Route.Accept == accept {
			e.Tally = t
			t.Opened++
			e.began = e.Worker().moment()
			return
		}
	}
}

// A Claim is the visitor of an upgraded connection, by which its site counts a connection to a back end until Left.
type Claim interface {
	Left()
	// Placement describes that connection for a snapshot.
	Placement() Placement
}

// A Placement says which backend a [Claim] counts for, and why.
type Placement struct {
	Backend   string         // its URI
	HashKey   uint64         // by which it was chosen, or 0
	Pin       uint64         // of the client's session, or 0
	RelayedTo netip.AddrPort // its address, if the connection goes through another member
}

// A ClaimHolder is a service that counts upgraded connections with their backends, whichever service has made them.
type ClaimHolder interface {
	// RestoreClaim counts a connection of the previous process, whose remote address is peer.
	RestoreClaim(p Placement, peer netip.AddrPort) Claim
	// MigrateClaim takes over a claim after a reload.
	MigrateClaim(Claim)
}
