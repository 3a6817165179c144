package session

import (
	"cmp"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto"
)

// A Throttle rate-limits the messages and bytes that a client sends. It sits between a connection and its handler: the
// connection sees it as a handler, and the handler sees it as a transport. It is installed only if a route has a rate
// limit, or if a WebSocket has more to decompress than fits into one turn of the loop.
//
//	connection ──Data──▶ Throttle ──Data──▶ handler
//	           ◀─Pause──          ◀─Pause──
//
// It delivers as much of a read as the token buckets allow, buffers the rest, and pauses the connection until the
// buffer is empty. Reading resumes only when neither the throttle nor the handler has paused it. A FIN is delivered
// after the buffered input; a reset discards that input.
type Throttle struct {
	transport.Filter
	Handler
	w       *Worker
	route   *Route        // route is the route whose limits apply, or nil.
	ws      MessageReader // ws is the handler if it decodes WebSocket frames, and nil otherwise.
	framing Framing
	cursor  wsproto.Cursor // cursor tracks the frame boundaries if the handler does not.
	meter   clientlimit.Meter

	held    []byte // held buffers the input that has to wait, which is at most one read.
	unread  int    // unread counts the trailing bytes that the handler has given back with Postpone.
	stop    func() // stop cancels the wake-up timer. It is nil if none is set.
	waiting bool   // The connection is paused by the rate limit.
	paused  bool   // The handler has paused the connection.
	eof     bool   // An EOF has arrived, and is delivered after the held bytes.
	closed  bool   // The connection has been closed, so the handler gets no more bytes.
}

// A MessageReader is a handler that decodes a WebSocket, and so knows where messages begin.
type MessageReader interface {
	// Cursor returns the decoder's position in the incoming WebSocket frames.
	Cursor() wsproto.Cursor
	// IsInflating reports whether the handler is still decompressing a message. The handler calls [Throttle.Wake] when
	// it is done.
	IsInflating() bool
	// Discards reports whether the handler drops all incoming messages, as it does after Close.
	Discards() bool
	// NoteHeard restarts the client's inactivity timeout.
	NoteHeard()
}

// A Framing says what a [Throttle] counts as a message.
type Framing uint8

// The values of these constants are stored in snapshots, and must not change.
const (
	Unframed Framing = iota // There are no messages, so only bytes are limited.
	Frames                  // Each WebSocket message counts.
	reads                   // Each read counts. It is a datagram, and cannot be split.
)

// Throttled wraps t, the connection of handler h, in the rate limits of the session's route. f says what counts as a
// message. It returns t itself if there are no limits, or if t is already a [Throttle], whose limits it updates.
func (e *Entry) Throttled(t Transport, h Handler, f Framing) Transport {
	th, ok := t.(*Throttle)
	if !ok {
		if limits, _ := e.traffic(); limits == nil {
			return t
		}
		th = newThrottle(t, h, f)
	}
	th.follow(e)
	return th
}

func newThrottle(t Transport, h Handler, f Framing) *Throttle {
	th := &Throttle{Filter: transport.Filter{Transport: t}, Handler: h, framing: f}
	th.ws, _ = h.(MessageReader)
	return th
}

func (t *Throttle) follow(e *Entry) {
	limits, route := e.traffic()
	t.w, t.route = e.Worker(), route
	t.meter.SetLimits(cmp.Or(limits, new(clientlimit.Traffic)), t.w.Uptime())
	t.Transport.SetHandler(t.handler())
	if t.waiting {
		t.w.Loop.Post(t.Wake)
	}
}

// A finishingThrottle wraps a handler that must receive all input even after a write has failed, and tells the
// transport so.
type finishingThrottle struct{ *Throttle }

// ReadsToEnd is a marker method that makes the transport deliver all input even after a write has failed.
func (finishingThrottle) ReadsToEnd() {}

// HasBacklog reports whether input is still buffered, in which case a failed write must not end the connection.
func (t finishingThrottle) HasBacklog() bool { return t.hasBacklog() }

func (t *Throttle) hasBacklog() bool { return len(t.held) > 0 || t.isInflating() }

// isInflating reports whether the handler is still decompressing a message.
func (t *Throttle) isInflating() bool { return t.ws != nil && t.ws.IsInflating() }

func (t *Throttle) handler() Handler {
	if _, ok := t.Handler.(interface{ ReadsToEnd() }); ok {
		return finishingThrottle{t}
	}
	return t
}

// HandlerOf returns the handler to install on the socket: the rate limiter if t is a [Throttle], and otherwise h.
func HandlerOf(t Transport, h Handler) Handler {
	if th, ok := t.(*Throttle); ok {
		return th.handler()
	}
	return h
}

// Data passes as much of p to the handler as the rate limits allow. It buffers any rest, and pauses reading.
func (t *Throttle) Data(p []byte) {
	if t.waiting && t.framing != reads {
		t.held = append(t.held, p...)
		t.Transport.Pause()
		return
	}
	if len(p) == 0 && t.framing == reads { // An empty datagram is a message too.
		t.meter.Charge(1, 0)
		t.Handler.Data(p)
	}
	rest := t.pass(p)
	isDone := len(rest) == 0 && !t.isInflating()
	isStreamDone := isDone && t.framing != reads
	if t.waiting || t.closed || isStreamDone {
		return
	}
	wait, option := t.meter.Wait()
	if isDone && option == clientlimit.None {
		return
	}
	t.hold(rest, wait)
	if option != clientlimit.None && t.route != nil {
		t.route.Options.Limited(t.RemoteAddr(), option, Paused)
	}
}

// Postpone delays rest, the unprocessed end of the current read from t, so that other connections can run. The handler
// h receives the bytes again in a later iteration of the event loop. Postpone returns the [Throttle] that buffers the
// bytes, which h must use in place of t.
func (e *Entry) Postpone(t Transport, h Handler, rest []byte) Transport {
	th, ok := t.(*Throttle)
	if ok {
		th.unread = len(rest)
		return th
	}
	th = newThrottle(t, h, Frames)
	th.paused = e.isPaused()
	th.follow(e)
	th.hold(rest, 0)
	return th
}

// hold buffers a copy of the undelivered input rest, and pauses reading for at least the duration wait.
func (t *Throttle) hold(rest []byte, wait time.Duration) {
	t.held, t.waiting, t.stop = slices.Clone(rest), true, t.wakeIn(wait)
	t.Transport.Pause()
}

// pass gives the handler as much of p as the limits allow, and returns the rest.
func (t *Throttle) pass(p []byte) (rest []byte) {
	messages, bytes := t.meter.Allowance(t.w.Uptime())
	n, count := min(len(p), bytes), 0
	switch {
	case t.isLifted():
		n = len(p)
	case t.ws != nil:
		cursor := t.ws.Cursor()
		n, count = cursor.SkipMessages(p[:n], messages)
	case t.framing == Frames:
		n, count = t.cursor.SkipMessages(p[:n], messages)
	case t.framing == reads && len(p) > 0:
		n, count = len(p), 1
	}
	t.meter.Charge(count, n)
	if n > 0 {
		t.Handler.Data(p[:n])
	}
	if t.unread > 0 { // Refund the postponed bytes, which start at a frame. They are charged when they are delivered.
		_, count = new(wsproto.Cursor).SkipMessages(p[n-t.unread:n], count)
		t.meter.Charge(-count, -t.unread)
		n, t.unread = n-t.unread, 0
	}
	return p[n:]
}

// isLifted reports whether the limits are off because the WebSocket discards all messages, and only awaits a Close
// frame.
func (t *Throttle) isLifted() bool { return t.ws != nil && t.ws.Discards() }

// Wake delivers as much held input as the limits now allow, and resumes reading once none is left. It may be called at
// any time.
func (t *Throttle) Wake() {
	t.disarm()
	if !t.waiting || t.paused || t.isInflating() {
		return
	}
	if t.route != nil && t.CheckReset() {
		return
	}
	rest := t.pass(t.held)
	if t.closed {
		return
	}
	t.held = rest
	wait, option := t.meter.Wait()
	nextDatagramWaits := t.framing == reads && option != clientlimit.None
	if t.hasBacklog() || nextDatagramWaits {
		t.stop = t.wakeIn(wait)
		return
	}
	t.held, t.waiting = nil, false
	if !t.paused {
		t.Transport.Resume()
	}
	if t.eof {
		t.eof = false
		t.Handler.EOF()
	}
}

// resetPoll is how often a throttled connection is checked for a reset, which goes unnoticed while reading is paused.
const resetPoll = time.Second

// wakeIn schedules Wake after wait, or for the loop's next turn if wait is 0. It does nothing while the handler
// decompresses a message, because the handler then calls Wake itself.
func (t *Throttle) wakeIn(wait time.Duration) (stop func()) {
	if t.isInflating() {
		return nil
	}
	if wait > 0 {
		return t.w.Loop.After(min(wait, resetPoll), t.Wake)
	}
	isStopped := false
	t.w.Loop.Post(func() {
		if !isStopped {
			t.Wake()
		}
	})
	return func() { isStopped = true }
}

func (t *Throttle) disarm() {
	if t.stop != nil {
		t.stop()
		t.stop = nil
	}
}

// EOF passes the client's FIN to the handler, after any buffered input.
func (t *Throttle) EOF() {
	t.eof = t.waiting
	if !t.eof {
		t.Handler.EOF()
	}
}

// Timeout passes the timer event to the handler. It first restarts the inactivity timeout of a client that the rate
// limit has paused.
func (t *Throttle) Timeout() {
	if t.waiting && t.ws != nil {
		t.ws.NoteHeard()
	}
	t.Handler.Timeout()
}

// Closed discards the buffered input, and tells the handler that the connection has ended.
func (t *Throttle) Closed(err error) {
	t.drop()
	t.Handler.Closed(err)
}

// drop discards the buffered input, as the kernel discards unread bytes when a socket is closed.
func (t *Throttle) drop() {
	t.disarm()
	t.held, t.waiting, t.closed = nil, false, true
}

// Close discards the buffered input, and closes the connection after the queued output.
func (t *Throttle) Close() { t.drop(); t.Transport.Close() }

// CloseFast discards the buffered input, and closes the connection without waiting for the peer's FIN.
func (t *Throttle) CloseFast() { t.drop(); t.Transport.CloseFast() }

// Abort discards the buffered input, and closes the connection at once.
func (t *Throttle) Abort() { t.drop(); t.Transport.Abort() }

// CloseWrite implements [Transport]. It can half-close directly, because a throttle buffers no outgoing bytes.
func (t *Throttle) CloseWrite() bool { return t.Transport.CloseWrite() }

// Discarded tells the handler that the bytes p arrived after Close, and reports whether the connection may stay open.
func (t *Throttle) Discarded(p []byte) bool {
	h, ok := t.Handler.(interface{ Discarded([]byte) bool })
	return !ok || h.Discarded(p)
}

// LingerTime implements engine.Lingerer by delegating to the handler, if the handler implements it.
func (t *Throttle) LingerTime() (time.Duration, bool) {
	if h, ok := t.Handler.(interface{ LingerTime() (time.Duration, bool) }); ok {
		return h.LingerTime()
	}
	return 0, false
}

// HasEOF reports whether the client's FIN has been delivered to the handler.
func (t *Throttle) HasEOF() bool { return t.Transport.HasEOF() && !t.eof }

// Pause stops reading from the client until Resume, whatever the rate limits allow.
func (t *Throttle) Pause() {
	t.paused = true
	t.Transport.Pause()
}

// Resume undoes Pause. Buffered input is delivered first, as the rate limits allow.
func (t *Throttle) Resume() {
	t.paused = false
	switch {
	case !t.waiting:
		t.Transport.Resume()
	case t.stop == nil || t.isLifted():
		t.w.Loop.Post(t.Wake)
	}
}

// SetHandler implements [Transport].
func (t *Throttle) SetHandler(h Handler) { t.Handler = h }

// IsClosing reports whether the handler's session has begun to close.
func (t *Throttle) IsClosing() bool {
	h, ok := t.Handler.(interface{ IsClosing() bool })
	return ok && h.IsClosing()
}

// Unthrottled returns the underlying connection if t is a [Throttle], and otherwise t.
func Unthrottled(t Transport) Transport {
	if th, ok := t.(*Throttle); ok {
		return th.Transport
	}
	return t
}

// UnthrottledHandler returns the wrapped handler if h is a [Throttle], and otherwise h.
func UnthrottledHandler(h Handler) Handler {
	switch th := h.(type) {
	case *Throttle:
		return th.Handler
	case finishingThrottle:
		return th.Handler
	}
	return h
}

// IsThrottling reports whether h is a [Throttle] that has paused its connection to enforce a rate limit.
func IsThrottling(h Handler) bool {
	th, ok := h.(interface{ isWaiting() bool })
	return ok && th.isWaiting()
}

func (t *Throttle) isWaiting() bool { return t.waiting }

// A ThrottleSnapshot saves a client's rate limiter for a binary upgrade. Its token buckets are not saved: they restart
// empty if the client was being throttled, and otherwise full.
type ThrottleSnapshot struct {
	Held                 []byte
	Waiting, Paused, EOF bool
	Framing              Framing
	Cursor               []byte // Cursor is the position among the frames, encoded by [wsproto.Cursor.Append].
}

// SnapshotThrottle returns the snapshot of t, or nil if t is no throttle or has no state to save.
func SnapshotThrottle(t Transport) *ThrottleSnapshot {
	th, ok := t.(*Throttle)
	if !ok {
		return nil
	}
	tracks := th.framing == Frames && th.ws == nil
	if !th.waiting && !tracks {
		return nil
	}
	k := &ThrottleSnapshot{Held: slices.Clone(th.held), Waiting: th.waiting, Paused: th.paused, EOF: th.eof, Framing: th.framing}
	if tracks {
		k.Cursor = th.cursor.Append(nil)
	}
	return k
}

// Restore rebuilds the throttle around t after a binary upgrade. If k is nil, it calls [Entry.Throttled] with the
// framing f.
func (k *ThrottleSnapshot) Restore(e *Entry, t Transport, h Handler, f Framing) Transport {
	if k == nil {
		return e.Throttled(t, h, f)
	}
	th := newThrottle(t, h, k.Framing)
	th.held, th.waiting, th.paused, th.eof = k.Held, k.Waiting, k.Paused, k.EOF
	th.cursor.Restore(k.Cursor)
	th.follow(e)
	if k.Waiting {
		th.meter.Empty()
	}
	return th
}

func (s *Stream) framing() Framing {
	if s.message != nil {
		return reads
	}
	return Unframed
}
