package session

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A Party is who can end a conversation.
type Party uint8

// The parties. Zero means that nobody has been named yet.
const (
	Gateway Party = iota + 1
	Client
	Backend // for a relay, the other member
)

// An Ending says who has ended a conversation, and why. Unlike an [End], it is not counted, so it can be more exact.
type Ending struct {
	By     Party
	Why    End
	Code   wsproto.Code // of the first Close frame, or 1006; it means nothing for carriers without such frames
	Reason string       // of that frame. It may be any text of a peer.
	Err    error        // nil for an orderly end

	Incomplete bool // messages that the gateway had accepted were discarded, or may not have arrived
}

// An UnreachedError is the Err of an [Ending] whose client got no connection to a backend.
type UnreachedError struct{ Err error }

func (e *UnreachedError) Error() string { return fmt.Sprint(e.Err) }

func (e *UnreachedError) Unwrap() error { return e.Err }

// A Closed is a conversation that has ended. Its Route is nil, or it would keep an old configuration in memory.
type Closed struct {
	About
	Service string
	At      time.Time
}

// maxClosed is how many ends a worker remembers.
const maxClosed = 500

// endings are what a worker knows about the ends of conversations. An [Entry] has no room for that.
type endings struct {
	pending map[*Entry]Ending // of conversations that are closing
	recent  []Closed          // a ring, once it has maxClosed
	oldest  int
}

func (l *endings) add(c *Closed) {
	if len(l.recent) < maxClosed {
		l.recent = append(l.recent, *c)
		return
	}
	l.recent[l.oldest] = *c
	l.oldest = (l.oldest + 1) % maxClosed
}

// RecentlyClosed returns a copy of the latest conversations that have ended, oldest first.
func (w *Worker) RecentlyClosed() []Closed {
	l := &w.endings
	return slices.Concat(l.recent[l.oldest:], l.recent[:l.oldest])
}

// Note adds what is not known yet to the ending of a listed conversation.
func (e *Entry) Note(n Ending) {
	if e.index < 0 || e.IsReported() {
		return
	}
	l := &e.Worker().endings
	known := l.pending[e]
	if known.By == 0 && known.Err == nil {
		known.By, known.Why, known.Err = n.By, n.Why, n.Err
	}
	known.Code, known.Reason = cmp.Or(known.Code, n.Code), cmp.Or(known.Reason, n.Reason)
	l.pending[e] = known
}

// Loses notes, once, that the conversation ends with messages that were not delivered.
func (e *Entry) Loses() {
	if e.Tally.Route != nil && e.index != linked && e.marks == 0 {
		e.marks |= incomplete
		e.Tally.Incomplete++
	}
}

// IsIncomplete reports whether Loses has been called.
func (e *Entry) IsIncomplete() bool { return e.marks&incomplete != 0 }

// Loses is [Entry.Loses] for a service, whose client may be nil.
func Loses(ch Channel) {
	if ch != nil {
		ch.entry().Loses()
	}
}

// EndedBy names who ends the conversation, unless it is ending already. err is nil for an orderly end. It does not count the end,
// so [Entry.Ends] still has to follow.
func (e *Entry) EndedBy(who Party, err error) {
	if err != nil && e.Tally.Carrier != Requests && e.Worker().endBy(err) == BySlowness { // of either side
		e.Loses()
	}
	if e.SaveClientAddr(); e.end != notEnded {
		return
	}
	n := Ending{By: who, Err: err}
	if who == Client && err != nil {
		if n.Why = e.Worker().endBy(err); n.Why != ByFault { // a limit of ours has failed the connection
			n.By = Gateway
		}
	}
	e.Note(n)
}

// BackendEnded is [Entry.EndedBy] for a service, whose client is a [Channel] or a httpsite.Visit, or nil.
func BackendEnded(client any, err error) {
	if c, ok := client.(interface{ EndedBy(Party, error) }); ok {
		c.EndedBy(Backend, err)
	}
}

// SaveClientAddr saves the client's address before its socket is closed, for [Worker.RecordEnd].
func (e *Entry) SaveClientAddr() {
	if e.index < 0 || e.IsReported() {
		return
	}
	if w := e.Worker(); !w.clients[e].IsValid() {
		w.clients[e] = (*w.conversations.at(int(e.index))).RemoteAddr()
	}
}

// RecordEnd adds c to [Worker.RecentlyClosed], and describes it. [Worker.Over] does that for all but requests.
func (w *Worker) RecordEnd(c Session, code wsproto.Code) About {
	e, a := c.entry(), w.about(c)
	if a.Client = w.clients[e]; !a.Client.IsValid() {
		a.Client = c.RemoteAddr()
	}
	a.Ending = w.endings.pending[e]
	n := &a.Ending
	n.Why, n.Code, n.Incomplete = cmp.Or(n.Why, e.end), cmp.Or(n.Code, code), e.IsIncomplete()
	switch {
	case n.By != 0:
	case n.Why == ByClient, n.Why == ByFault:
		n.By = Client
	default:
		n.By = Gateway
	}
	if a.Route.Name != "" { // else its handshake inside a WebSocket has not ended
		closed := Closed{About: a, Service: a.Route.Name, At: w.Loop.Now()}
		closed.Route = nil
		w.endings.add(&closed)
	}
	return a
}

// A Cutoff is a conversation that the gateway ends because of a limit or a timeout.
type Cutoff struct {
	Route   *Route
	Carrier Carrier
	Dialed  bool           // it is the connection to a backend
	Client  netip.AddrPort // zero for a backend, and when the socket is already closed
	Why     End            // ByIdling, ByLimit, BySlowness or ByLogin
	Cause   error          // nil when Why says it all
}

// Causes for [Exceeds].
var (
	// ErrTooManyWaiting ends an emulated WebSocket or event stream to make room for another one.
	ErrTooManyWaiting = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many waiting sessions")}
	// ErrTooMuchEarly ends a client of a proxy that has no backend connection yet.
	ErrTooMuchEarly = &wsproto.CloseError{Code: wsproto.CodeTooBig, Err: errors.New("too much early data")}
)

// Exceeds says that ch is closed next because of the limit that cause names.
func Exceeds(ch Channel, cause error) { ch.entry().Fails(cause) }

// defaultQueue is the engine's limit for the bytes queued on one connection.
const defaultQueue = 16 << 20

// fitQueue lets far, a connection to a backend, queue the largest message of a client of r. Most
// messages are streamed, but compressed and emulated ones are written whole.
func fitQueue(far Channel, r *Route) {
	limit := int(min(2*min(r.Options.Limits.MaxMessage, 1<<30), 1<<31-1))
	if t := far.Connection(); t != nil && limit > defaultQueue {
		t.SetLimit(limit)
	}
}

// WaitedForFirstReply returns the age of a conversation whose client has sent about one login, has got nothing, and has
// left. It returns 0 for any other.
func WaitedForFirstReply(client any) time.Duration {
	const closeFrameBytes, maxLoginBytes = 8, 8 << 10 // an upgraded connection counts its Close frames too
	e := entryOf(client)
	if e == nil {
		return 0
	}
	hasSent := e.In.Messages > 0 || e.In.Bytes > closeFrameBytes
	hasReply := !e.Out.IsEmpty() || e.Out.Volume().Bytes > closeFrameBytes
	if !hasSent || hasReply || e.In.Bytes > maxLoginBytes || e.end != notEnded && e.end != ByClient && e.end != ByFault {
		return 0
	}
	return e.Age()
}

// LongestLogin is what a loop's timer can hold with certainty; tokens may name any year.
const LongestLogin = 365 * 24 * time.Hour

// LoginLife returns how long a conversation may last: until its login expires, but not longer than timeout, which is the
// session-timeout of its realm. Zero values stand for no limit.
func LoginLife(timeout time.Duration, expires time.Time) time.Duration {
	if expires.IsZero() {
		return timeout
	}
	left := min(max(time.Until(expires), 1), LongestLogin)
	if timeout > 0 {
		return min(left, timeout)
	}
	return left
}

// LoginEnd returns what a WebSocket is told at the end of that life: its session-timeout is over, or its login has expired earlier.
func LoginEnd(life, timeout time.Duration) (code wsproto.Code, reason string) {
	if life != timeout {
		return wsproto.CodePolicyViolation, "login expired"
	}
	return wsproto.CodeNormal, ""
}
