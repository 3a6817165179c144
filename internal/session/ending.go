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

// A Party identifies who ended a session: the gateway, the client or the backend.
type Party uint8

// The zero Party means that it is not known yet who ended the session.
const (
	Gateway Party = iota + 1
	Client
	Backend // For a relayed session, the backend is the other cluster member.
	Unknown // A Close frame has passed, but not in a way that shows who sent the first.
)

// An Ending records who has ended a session, and why. It has more detail than an [End], which only selects a counter.
type Ending struct {
	By     Party
	Why    End
	Code   wsproto.Code // Code is the first Close frame's code, or 1006. It applies only to WebSockets.
	Reason string       // Reason is the first Close frame's reason, which the peer may have chosen.
	Err    error        // Err is nil after an orderly close.

	Incomplete bool // Messages that the gateway had accepted were discarded, or may not have arrived.
	// IsForwarded is set for a WebSocket whose frames were forwarded without being decoded. Its Code is 0 if it is unknown.
	IsForwarded bool
}

// An UnreachedError is the Err of an [Ending] whose client got no connection to a backend.
type UnreachedError struct{ Err error }

// Error returns the text of the underlying connection error.
func (e *UnreachedError) Error() string { return fmt.Sprint(e.Err) }

// Unwrap returns the underlying connection error.
func (e *UnreachedError) Unwrap() error { return e.Err }

// A Closed describes a session that has ended. Its Route is nil, so that old configurations can be garbage collected.
type Closed struct {
	About
	Service string
	At      time.Time
	Backend netip.AddrPort // Backend is the last backend that was chosen for the session, or zero.
}

// A BackendHolder is a result of [Session].Served that connects its client to a backend.
type BackendHolder interface {
	// BackendAddr returns the address of the last backend that was chosen, even after its connection has ended. It
	// returns the zero value if none was chosen.
	BackendAddr() netip.AddrPort
	// PromiseSlot reports whether a client that is queued at kz:connect.maximum needs the session's slot at the backend.
	// If so, the session must end.
	PromiseSlot() bool
}

// BackendHolderOf returns what connects c to a backend, or nil if c has none.
func BackendHolderOf(c Session) BackendHolder {
	h, _ := c.Served().(BackendHolder)
	return h
}

// maxClosed is the number of closed sessions that a worker remembers.
const maxClosed = 500

// endings records how the sessions of a worker end. It is kept apart from [Entry], so that open sessions stay small.
type endings struct {
	pending map[*Entry]Ending // pending has what is known so far about the sessions that are closing.
	recent  []Closed          // recent is a ring buffer of up to maxClosed sessions.
	oldest  int
}

// add returns the slot for the latest closed session, which the caller must overwrite.
func (l *endings) add() *Closed {
	if len(l.recent) < maxClosed {
		l.recent = append(l.recent, Closed{})
		return &l.recent[len(l.recent)-1]
	}
	slot := &l.recent[l.oldest]
	l.oldest = (l.oldest + 1) % maxClosed
	return slot
}

// RecentlyClosed returns a copy of the latest sessions that have ended, oldest first.
func (w *Worker) RecentlyClosed() []Closed {
	l := &w.endings
	return slices.Concat(l.recent[l.oldest:], l.recent[:l.oldest])
}

// Note merges n into the record of how the session ends. Values that were recorded earlier take precedence.
func (e *Entry) Note(n Ending) {
	if e.index < 0 || e.IsReported() {
		return
	}
	l := &e.Worker().endings
	known := l.pending[e]
	if known.By == 0 && known.Err == nil {
		known.By, known.Why, known.Err = n.By, n.Why, n.Err
	}
	if known.Code == 0 { // A later Close frame must not lend its reason to a first one that had none.
		known.Code, known.Reason = n.Code, cmp.Or(known.Reason, n.Reason)
	}
	l.pending[e] = known
}

// NoteForwardedClose records the first Close frame of a WebSocket that was not decoded, in place of any status that was
// noted earlier. code is 0 if it is unknown.
func (e *Entry) NoteForwardedClose(code wsproto.Code, reason string) {
	if e.index < 0 || e.IsReported() {
		return
	}
	pending := e.Worker().endings.pending
	known := pending[e]
	known.Code, known.Reason, known.IsForwarded = code, reason, true
	pending[e] = known
}

// MarkIncomplete records that the session ends with undelivered messages. A session is counted only once.
func (e *Entry) MarkIncomplete() {
	if e.Tally.Route != nil && e.index != linked && e.marks&(told|incomplete) == 0 {
		e.marks |= incomplete
		e.Tally.Incomplete++
	}
}

// IsIncomplete reports whether messages of the session may have been lost; see [Entry.MarkIncomplete].
func (e *Entry) IsIncomplete() bool { return e.marks&incomplete != 0 }

// MarkIncomplete records that ch ends with undelivered messages. It does nothing if ch is nil.
func MarkIncomplete(ch Channel) {
	if ch != nil {
		ch.entry().MarkIncomplete()
	}
}

// EndedBy records which party ends the session and with what error, unless it is ending already. err is nil for an
// orderly close. The caller must still call [Entry.Ends], which sets the reason for the metrics.
func (e *Entry) EndedBy(who Party, err error) {
	if err != nil && e.Tally.Carrier != Requests && e.Worker().endBy(err) == BySlowness {
		// Whichever side was too slow, the messages queued for it are lost.
		e.MarkIncomplete()
	}
	e.SaveClientAddr()
	if e.end != notEnded {
		return
	}
	n := Ending{By: who, Err: err}
	if who == Client && err != nil {
		n.Why = e.Worker().endBy(err)
		if n.Why != ByFault { // The error comes from a limit or timeout of the gateway.
			n.By = Gateway
		}
	}
	e.Note(n)
}

// BackendEnded records that the backend has ended the session of client, which is a [Channel], a
// loophttp.RequestContext or nil.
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
		w.clients[e] = (*w.sessions.at(int(e.index))).RemoteAddr()
	}
}

// RecordEnd adds the ended session c to [Worker.RecentlyClosed], and returns its description. code is the close code,
// unless one was recorded earlier. Only HTTP requests need an explicit call.
func (w *Worker) RecordEnd(c Session, code wsproto.Code) About {
	route := c.entry().Route()
	if route.Name == "" { // The route has no name until a handshake nested in a WebSocket has finished.
		var a About
		describeEnd(w, c, code, &a)
		return a
	}
	closed := w.endings.add()
	describeEnd(w, c, code, &closed.About)
	a := closed.About
	closed.Route, closed.Service, closed.At, closed.Backend = nil, route.Name, w.Loop.Now(), netip.AddrPort{}
	if h := BackendHolderOf(c); h != nil {
		closed.Backend = h.BackendAddr()
	}
	return a
}

// describeEnd overwrites a with the description of the ended session c.
func describeEnd(w *Worker, c Session, code wsproto.Code, a *About) {
	e := c.entry()
	describe(w, c, a)
	a.Client = w.clients[e]
	if !a.Client.IsValid() {
		a.Client = c.RemoteAddr()
	}
	a.Ending = w.endings.pending[e]
	n := &a.Ending
	n.Why, n.Incomplete = cmp.Or(n.Why, e.end), e.IsIncomplete()
	if !n.IsForwarded {
		n.Code = cmp.Or(n.Code, code)
	}
	switch {
	case n.By != 0:
	case n.Why == ByClient, n.Why == ByFault:
		n.By = Client
	default:
		n.By = Gateway
	}
}

// A Cutoff is a session that the gateway ends because of a limit or a timeout.
type Cutoff struct {
	Route   *Route
	Carrier Carrier
	Dialed  bool           // Dialed is set if the connection leads to a backend.
	Client  netip.AddrPort // Client is zero for a backend, and if the socket is already closed.
	Why     End            // Why is ByIdling, ByLimit, BySlowness or ByLogin.
	Cause   error          // Cause adds detail to Why, and may be nil.
}

// These errors name the limit in a call of [RecordLimitExceeded].
var (
	// ErrTooManyWaiting ends an emulated WebSocket or event stream to make room for another one.
	ErrTooManyWaiting = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many waiting sessions")}
	// ErrTooMuchEarly ends a proxied client that has sent more than can be buffered until its backend is connected.
	ErrTooMuchEarly = &wsproto.CloseError{Code: wsproto.CodeTooBig, Err: errors.New("too much early data")}
)

// RecordLimitExceeded records that ch is about to be closed for exceeding the limit that cause names.
func RecordLimitExceeded(ch Channel, cause error) { ch.entry().Fails(cause) }

// defaultQueue is the engine's limit for the bytes queued on one connection.
const defaultQueue = 16 << 20

// fitQueue raises the send queue limit of a backend connection so that it can hold the largest message that a client of
// r may send. This is needed for compressed and emulated messages, which are queued whole instead of streamed.
func fitQueue(backendConn Channel, r *Route) {
	limit := int(min(2*min(r.Options.Limits.MaxMessage, 1<<30), 1<<31-1))
	if t := backendConn.Connection(); t != nil && limit > defaultQueue {
		t.SetLimit(limit)
	}
}

// WaitedForFirstReply returns how long a departed client was connected, if it sent a little data, such as a login, and
// never received a reply. It returns 0 for any other client.
func WaitedForFirstReply(client any) time.Duration {
	const closeFrameBytes, maxLoginBytes = 8, 8 << 10 // The counts of an upgraded connection include Close frames.
	e := entryOf(client)
	if e == nil {
		return 0
	}
	hasSent := e.In.Messages > 0 || e.In.Bytes > closeFrameBytes
	hasReply := !e.Out.IsEmpty() || e.Out.Volume().Bytes > closeFrameBytes
	endedByGateway := e.end != notEnded && e.end != ByClient && e.end != ByFault
	if !hasSent || hasReply || e.In.Bytes > maxLoginBytes || endedByGateway {
		return 0
	}
	return e.Age()
}

// MaxLoginLifetime caps the lifetime of a login, because a token may expire later than a loop's timer can represent.
const MaxLoginLifetime = 365 * 24 * time.Hour

// SessionLifetime returns how long a session may last: until its login expires, but not longer than timeout, which is
// the session-timeout of its realm. Zero values stand for no limit.
func SessionLifetime(timeout time.Duration, expires time.Time) time.Duration {
	if expires.IsZero() {
		return timeout
	}
	left := min(max(time.Until(expires), 1), MaxLoginLifetime)
	if timeout > 0 {
		return min(left, timeout)
	}
	return left
}

// ExpiryCloseStatus returns the close code and reason for a session that has reached its maximum age life, as returned
// by [SessionLifetime]. They tell the client whether the session timeout has passed, or its login has expired before
// that.
func ExpiryCloseStatus(life, timeout time.Duration) (code wsproto.Code, reason string) {
	if life != timeout {
		return wsproto.CodePolicyViolation, "login expired"
	}
	return wsproto.CodeNormal, ""
}
