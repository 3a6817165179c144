package session

import (
	"errors"
	"io"
	"net/netip"
	"os"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// An Entry is what a worker knows of a conversation. What few have stands in the
// worker's maps instead: an idle WebSocket has no byte to spare.
type Entry struct {
	Tally   *Tally // which counts it
	In      Volume
	Out     Output
	id      uint32 // below 1<<31, in this process
	began   uint32 // by Worker.moment
	index   int32  // on the list; negative for what is not on it
	State   State
	Arrival Arrival
	end     End // why it ends
	marks   marks
}

// marks are independent facts about the end of a session.
type marks uint8

const (
	told       marks = 1 << iota // the service knows that it is over
	incomplete                   // see [Entry.MarkIncomplete]
	lostRecord                   // see [Entry.MarkLost]
)

func (e *Entry) IsReported() bool { return e.marks&told != 0 }

func (e *Entry) entry() *Entry { return e }

// Route is what the conversation belongs to.
func (e *Entry) Route() *Route { return e.Tally.Route }

// Worker is the loop's worker, for dialling and timers.
func (e *Entry) Worker() *Worker { return e.Tally.worker }

// A State is where a conversation has got to.
type State uint8

// The states of a conversation.
const (
	StateOpen    State = iota
	StateClosing       // we have said that it ends, the peer's answer is awaited
	StateEnded         // both directions are done
)

// An Arrival is how a client has found this member.
type Arrival uint8

// The arrivals.
const (
	Direct   Arrival = iota
	Balanced         // a balancer sent it
	Returns          // the same, and it goes back to the balancer when it is closed
)

// A Volume is what a conversation has carried in one direction.
type Volume struct{ Bytes, Messages uint64 }

// Received counts a message, fragment or chunk from the client.
func (e *Entry) Received(f *wsproto.Frame) { e.CountIn(ShapeOf(f), 1) }

// Sent counts a message, fragment or chunk for the client.
func (e *Entry) Sent(f *wsproto.Frame) { e.CountOut(ShapeOf(f), 1) }

// AddOut counts v for the conversation alone, and not in its [Tally].
func (e *Entry) AddOut(v Volume) { e.Out.Add(e.Worker(), e.Side(), v) }

// A Shape is what of a frame is counted.
type Shape struct {
	Size   int64 // of the frame; negative when no message begins with it
	Length int   // bytes that are there
	Op     wsproto.Opcode
}

func ShapeOf(f *wsproto.Frame) Shape {
	if f.Off > 0 || f.Op == wsproto.OpContinuation {
		return Shape{-1, len(f.Data), f.Op}
	}
	return Shape{f.Len, len(f.Data), f.Op}
}

// CountIn and countOut count n frames.
func (e *Entry) CountIn(s Shape, n uint64) {
	v := e.Tally.In.count(s, n)
	e.In.Bytes += v.Bytes
	e.In.Messages += v.Messages
}

func (e *Entry) CountOut(s Shape, n uint64) { e.AddOut(e.Tally.Out.count(s, n)) }

// count counts n frames, and returns their volume.
func (t *Flow) count(s Shape, n uint64) Volume {
	v := Volume{Bytes: n * uint64(s.Length)}
	t.Bytes += v.Bytes
	if s.Size >= 0 {
		v.Messages = n
		t.Messages[s.Op&1][sizeClass(s.Size)] += n
	}
	return v
}

// SentShared counts a burst for the client.
func (e *Entry) SentShared(m *Shared) {
	n, t := uint64(len(m.Messages)), e.Tally
	t.Fanout += n
	t.Out.Bytes += m.payload
	t.Out.Messages[m.first.kind][m.first.class] += uint64(m.first.n)
	for _, c := range m.rest {
		t.Out.Messages[c.kind][c.class] += uint64(c.n)
	}
	e.AddOut(Volume{m.payload, n})
}

// Tunnelled counts bytes whose messages are not looked at.
func (e *Entry) Tunnelled(in, out int) {
	e.In.Bytes += uint64(in)
	e.Out.bytes.add(uint64(out)) // a bridge estimates the workload itself
	e.Tally.In.Bytes += uint64(in)
	e.Tally.Out.Bytes += uint64(out)
}

// Ends says why the conversation is about to end, unless that is known already.
func (e *Entry) Ends(why End) { e.endsWith(why, nil) }

// endsWith records why the conversation ends, unless that is known already, and reports a [Cutoff].
// It runs before the connection is closed, so that the client's address need not be stored.
func (e *Entry) endsWith(why End, cause error) {
	if e.end != notEnded {
		return
	}
	if e.end = why; cause != nil {
		e.Note(Ending{Err: cause})
	}
	if why == BySlowness {
		e.MarkIncomplete()
	}
	if why != ByIdling && why != ByLimit && why != BySlowness && why != ByLogin {
		return
	}
	t := e.Tally
	w := t.worker
	if w.OnCutoff == nil || t.Route == nil {
		return
	}
	c := Cutoff{Route: t.Route, Carrier: t.Carrier, Dialed: t.Dialed, Why: why, Cause: cause}
	if e.index >= 0 && !t.Dialed {
		c.Client = (*w.sessions.at(int(e.index))).RemoteAddr()
	}
	w.OnCutoff(c)
}

// Because says why ch is closed next.
func Because(ch Channel, why End) { ch.entry().Ends(why) }

// LoginOf says who has logged in to ch, which may be nil, "" for nobody, and how long ago.
func LoginOf(ch Channel) (user string, age time.Duration) {
	if ch == nil {
		return "", 0
	}
	w, e := ch.Worker(), ch.entry()
	return w.users[e], e.Age()
}

// Fails says that the conversation ends because of err. nil is no reason.
func (e *Entry) Fails(err error) {
	if err == nil || e.end != notEnded {
		return
	}
	t := e.Tally
	if e.endsWith(t.worker.endBy(err), err); e.end == ByFault {
		t.LastFault, t.LastFaultAt = err, t.worker.Loop.Now()
	}
}

func (w *Worker) endBy(err error) End {
	if errors.Is(err, io.ErrUnexpectedEOF) { // The peer has simply left, which is by far the most common cause.
		return ByFault
	}
	broken, _ := errors.AsType[*wsproto.CloseError](err)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ByIdling
	case broken != nil && (broken.Code == wsproto.CodeTooBig || broken.Code == wsproto.CodePolicyViolation):
		return ByLimit
	case w.EndBy != nil:
		return w.EndBy(err)
	}
	return ByFault
}

// Over counts the end of a conversation, which its service is told of now.
func (w *Worker) Over(c Session, code wsproto.Code) {
	e, t := c.entry(), c.entry().Tally
	e.marks |= told
	e.Resumes()
	if t.Route == nil {
		return
	}
	e.ReleaseLimits() // before the socket closes: the client may be connecting again already
	e.Ends(ByFault)
	t.End(e.end, e.Age())
	if e.end == ByClient || e.end == ByFault && code == wsproto.CodeAbnormal {
		t.ClientCodes.Count(int(code), 1)
	} else {
		t.ServerCodes.Count(int(code), 1)
	}
	if t.Dialed {
		return
	}
	if a := w.RecordEnd(c, code); w.Ended != nil {
		a.Access = w.accesses[e]
		w.Ended(a, e.end, code)
	}
}

// Answered counts the end of a request at a site. It is no conversation that [Worker].Ended is told of.
func (w *Worker) Answered(c Session) {
	e := c.entry()
	e.marks |= told
	e.Tally.End(e.end, e.Age())
}

// Serves says that far, a connection to a back end, is there for the client of near from
// now on, and counts with its service.
func Serves(far, near Channel) {
	e := far.entry()
	if e.Route() != nil {
		return
	}
	e.Tally = e.Worker().tally(near.Route(), dialedBy(far), true)
	e.Tally.Opened++
	e.began = e.Worker().moment()
	fitQueue(far, e.Route())
}

// dialedBy is what carries a connection to a back end.
func dialedBy(far Channel) Carrier {
	switch far.Kind() {
	case KindWebSocket:
		return WebSockets
	case KindEmulated:
		return Emulations
	}
	return Raw
}

// Pauses begins to measure how long the peer is not read from.
func (e *Entry) Pauses() {
	w := e.Worker()
	if _, before := w.paused[e]; !before {
		w.paused[e] = time.Now()
	}
}

func (e *Entry) isPaused() bool {
	_, ok := e.Worker().paused[e]
	return ok
}

// Resumes ends what Pauses began, if it did.
func (e *Entry) Resumes() {
	w := e.Worker()
	if since, ok := w.paused[e]; ok {
		e.Tally.Paused += time.Since(since)
		delete(w.paused, e)
	}
}

// NoteFull remembers that the peer at t has more to read than is good, until drains.
func (e *Entry) NoteFull(t Transport) bool {
	e.Worker().full[e] = t
	return true
}

// NoteDrained undoes NoteFull.
func (e *Entry) NoteDrained() { delete(e.Worker().full, e) }

// An About is what there is to know about a conversation.
type About struct {
	ID       uint32 // below 1<<31, in this process
	Route    *Route
	Carrier  Carrier
	Client   netip.AddrPort
	User     string // "" when nobody has logged in
	Opened   time.Time
	Heard    time.Time // when the client last sent something; zero if that is not known
	Age      time.Duration
	In, Out  Volume
	Balanced bool // a balancer sent the client
	Closing  bool
	Fenced   bool          // it is closing, and no message of the client can reach the service any more
	Ending   Ending        // zero while it is open
	Absent   time.Duration // for how long a resumable session has been without its client; 0 if it has one
	Access   Access        // only for [Worker].Ended
}

// About describes c, without its client. It reports false when c is over.
func (w *Worker) About(c Session) (a About, open bool) {
	if e := c.entry(); e.index < 0 || e.IsReported() {
		return a, false
	}
	return w.about(c), true
}

func (w *Worker) about(c Session) (a About) {
	describe(w, c, &a)
	return a
}

// describe overwrites a with the description of c.
func describe(w *Worker, c Session, a *About) {
	e := c.entry()
	*a = About{} // Fill it in place: a literal with fields would be built on the stack and then copied.
	a.ID, a.Route, a.Carrier, a.User = e.id, e.Route(), e.Tally.Carrier, w.users[e]
	a.Opened, a.Age, a.In, a.Out = w.clock.began.Add(time.Duration(e.began)*Tick), e.Age(), e.In, e.Out.Volume()
	a.Balanced, a.Closing, a.Fenced = e.Arrival != Direct, e.State != StateOpen, e.State != StateOpen
	c.Describe(a)
}

// moment is the number of ticks of 100 ms since the worker began, which wraps after 13 years.
func (w *Worker) moment() uint32 { return uint32(w.Uptime() / Tick) }

// Age returns how long the session has lasted, in whole ticks.
func (e *Entry) Age() time.Duration { return time.Duration(e.Worker().moment()-e.began) * Tick }

// Uncount takes c off the list as if it had never been added. It does nothing if c is not listed.
func (w *Worker) Uncount(c Session) {
	if e := c.entry(); !e.IsReported() {
		e.marks |= told
		e.Tally.Opened--
		w.Remove(c)
	}
}
