package wseclient

import (
	"errors"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A Conn is an emulated WebSocket to a backend, carried by HTTP requests (protocol.md §6):
//
//	create      POST         ──▶ 201 with the upstream and downstream URLs
//	downstream  GET          ──▶ 200 and frames until RECONNECT, then the next GET
//	upstream    POST frames  ──▶ 200, then the next POST
//
// An upstream request is sent whole, with a Content-Length, so that a proxy has no reason to hold its frames back. If a
// proxy buffers the downstream, the Conn detects that and switches to long-polling.
type Conn struct {
	session.Entry
	*session.Dialing
	to       session.DialInfo // how to dial the backend for each HTTP connection
	recv     session.Receiver
	cause    error
	protocol string // the subprotocol offered to the backend

	up                   *requester // sends the create request, then upstream requests; nil without a connection
	down, next           *requester // the current downstream request, and its successor if the two overlap
	upTarget, downTarget string     // the request targets; "" until the backend has created the session
	ups, downs           int64      // counts of upstream and downstream requests, used as sequence numbers
	reached              bool       // the backend has accepted a connection
	polls                bool       // a proxy buffers streaming responses, so the downstream long-polls

	dec          wse.Decoder
	lastReadTick uint32        // the tick of the latest bytes on the downstream
	isHeld       bool          // reading is paused, so the backend's idle timeout does not apply
	idle         time.Duration // the idle timeout that the backend has announced; 0 for none

	message session.Assembler // an incomplete message for the backend
	out     *buffers.Buffer   // frames for the next upstream request; nil for none
	sending int               // the size of the upstream request in progress, in bytes
	high    int               // the high-water mark of the send queue, in bytes
	full    bool              // the send queue was congested, so the receiver is owed a call of Drained
	posted  bool              // a call of flush has been posted

	stopTimer func() // stops the close timeout; nil until the session is closing
}

// Dial connects to a backend and opens the emulated WebSocket that d describes, offering protocol unless it is empty.
// recv gets the session's events.
func Dial(w *session.Worker, to session.DialInfo, d *session.Dialing, protocol string, recv session.Receiver) session.Dialed {
	e := &Conn{Entry: w.BackendEntry(), recv: recv, protocol: protocol}
	e.create(to, d)
	return e
}

func (e *Conn) create(to session.DialInfo, d *session.Dialing) {
	e.to, e.Dialing, e.reached = to, d, false
	path, query, _ := strings.Cut(d.Target, "?")
	target := wse.AppendCreateSuffix([]byte(strings.TrimSuffix(path, "/")), wse.BinaryMixed)
	if query != "" {
		target = append(append(target, '?'), query...)
	}
	fields := []string{"Content-Length", "0", "X-Accept-Commands", "ping", "X-WebSocket-Version", "wseb-1.0"}
	if e.protocol != "" {
		fields = append(fields, "X-WebSocket-Protocol", e.protocol)
	}
	e.up = e.ask(nil, creates, e.head("POST", string(target), 0, fields...))
}

// head builds the header block of the request with sequence number n in the worker's scratch buffer. fields are
// alternating header names and values.
func (e *Conn) head(method, target string, n int64, fields ...string) []byte {
	out := append(append(append(e.Worker().Out[:0], method...), ' '), target...)
	out = http1.AppendField(append(out, " HTTP/1.1\r\n"...), "Host", e.Host)
	out = http1.AppendField(out, "User-Agent", http1.Agent)
	out = http1.AppendField(out, "X-Sequence-No", strconv.FormatInt(n, 10))
	for i := 0; i < len(fields); i += 2 {
		out = http1.AppendField(out, fields[i], fields[i+1])
	}
	e.Worker().Out = append(out, '\r', '\n')
	return e.Worker().Out
}

// created starts the session, given the body of the response to the create request.
func (e *Conn) created(body []byte) (err error) {
	if e.upTarget, e.downTarget, err = wse.ParseCreated(string(body)); err != nil {
		return err
	}
	e.down = e.askDown(nil)
	e.listen()
	e.recv.Connected(e)
	e.flush()
	return nil
}

// redirected follows the response to a create request if it is a redirect, and reports whether it was one.
func (e *Conn) redirected(r *http1.Response) bool {
	to := e.Location(r)
	if to == "" {
		return false
	}
	to = strings.Replace(to, string(wse.AppendCreateSuffix(nil, wse.BinaryMixed)), "", 1)
	e.closeConns(session.Transport.Close)
	e.Redirected(e.Worker(), e.to.Addr, to, func(to session.DialInfo, next *session.Dialing) {
		switch {
		case e.State == session.StateEnded:
		case next == nil:
			e.lose(session.ErrRedirected)
		default:
			e.create(to, next)
		}
	})
	return true
}

// Pause implements [session.Channel].
func (e *Conn) Pause() {
	e.Pauses()
	e.isHeld = true
	if e.down != nil {
		e.down.t.Pause()
	}
}

// Resume implements [session.Channel].
func (e *Conn) Resume() {
	e.Resumes()
	if e.isHeld {
		e.isHeld, e.lastReadTick = false, e.Worker().Ticks()
	}
	if e.down != nil {
		e.down.t.Resume()
	}
}

// Kind and the following methods implement [session.Dialed]. Many are no-ops, because reloads, upgrades and drains act
// on the client's session rather than on its backend connection.
func (e *Conn) Kind() session.Kind                           { return session.KindEmulated }
func (e *Conn) Connection() session.Transport                { return nil }
func (e *Conn) Served() any                                  { return e.recv.Pair() }
func (e *Conn) Describe(*session.About)                      {}
func (e *Conn) HasBacklog() bool                             { return e.Congested() }
func (e *Conn) IsWaiting() bool                              { return false }
func (e *Conn) Reassign(*session.Route, session.ClaimHolder) {}
func (e *Conn) Evict()                                       { e.Abort() }
func (e *Conn) Revoke(wsproto.Code, string)                  { e.Abort() }
func (e *Conn) SendSignal([]byte) bool                       { return false }
func (e *Conn) Detach(wsproto.Code) bool                     { return false }
func (e *Conn) Drain(wsproto.Code) bool                      { return false }
func (e *Conn) Confirm(string)                               { e.Close(wsproto.CodeNormal, "") }
func (e *Conn) IsUnconfirmed() bool                          { return e.State == session.StateClosing && !e.Out.IsEmpty() }
func (e *Conn) Follows() bool                                { return false }
func (e *Conn) Link() session.Channel                        { return nil }
func (e *Conn) RemoteAddr() netip.AddrPort                   { return e.to.Addr }
func (e *Conn) WasReached() bool                             { return e.reached }
func (e *Conn) Cause() error                                 { return e.cause }

func (e *Conn) Rehome(recv session.Receiver, d *session.Dialing, to session.DialInfo) {
	e.recv = recv
	if d != nil && d.Emulated { // otherwise keep the old settings, which further requests need
		to.Addr = e.to.Addr
		e.Dialing, e.to = d, to
	}
}

// CloseWrite implements [session.Channel]. The backend's further messages are discarded.
func (e *Conn) CloseWrite(code wsproto.Code, reason string) bool {
	wasOpen := e.State == session.StateOpen
	e.Close(code, reason)
	return wasOpen
}

// Close implements [session.Channel]. An emulated WebSocket has no close codes.
func (e *Conn) Close(wsproto.Code, string) {
	switch {
	case e.State != session.StateOpen:
	case e.upTarget == "":
		e.Abort()
	default:
		e.Ends(session.ByServer)
		e.State = session.StateClosing
		e.sendClose()
		e.Resume()
	}
}

// sendClose queues CLOSE after the pending frames, and starts the close timeout.
func (e *Conn) sendClose() {
	out := e.queue(0)
	out.B = wse.AppendClose(out.B)
	e.awaitClose()
}

// awaitClose restarts the close timeout. It expires only after the backend has received everything, and has had time to
// respond to the upstream request in progress.
func (e *Conn) awaitClose() {
	w := e.Worker()
	if e.stopTimer != nil {
		e.stopTimer()
	}
	d, wasSending := w.CloseTimeout, e.isSending()
	if e.sending > 0 {
		d += w.ResponseTimeout
	}
	e.stopTimer = w.Loop.After(d, func() {
		if wasSending || e.isSending() {
			e.awaitClose()
		} else {
			e.lose(os.ErrDeadlineExceeded)
		}
	})
}

func (e *Conn) isSending() bool { return e.up != nil && e.up.connected && e.up.t.Sending() }

// settle closes the connections once the session has ended and no data is pending in either direction.
func (e *Conn) settle() {
	if e.State == session.StateEnded && e.waiting() == 0 && e.down == nil {
		e.closeConns(session.Transport.Close)
	}
}

// Abort implements [session.Channel].
func (e *Conn) Abort() {
	e.Ends(session.ByServer)
	e.end(wsproto.CodeAbnormal)
}

// end aborts the session. Its receiver is notified in the next turn of the loop.
func (e *Conn) end(code wsproto.Code) {
	e.State = session.StateEnded
	e.closeConns(session.Transport.Abort)
	e.Worker().Loop.Post(func() { e.finish(code, nil) })
}

// protocolError wraps err as a protocol error of the backend.
func protocolError(err error) error {
	return &wsproto.CloseError{Code: wsproto.CodeProtocolError, Err: err}
}

// fail ends the session because of a bad response to q. If the downstream has violated the protocol, the backend is
// sent CLOSE.
func (e *Conn) fail(q *requester, err error) {
	if fault := new(wsproto.CloseError); q != e.down || e.State != session.StateOpen || !errors.As(err, &fault) {
		e.lose(err)
		return
	}
	q.asked = ignores
	e.sendClose()
	e.finish(wsproto.CodeAbnormal, err)
}

// lose aborts the session, and reports an abnormal close to its receiver.
func (e *Conn) lose(cause error) {
	e.closeConns(session.Transport.Abort)
	e.finish(wsproto.CodeAbnormal, cause)
}

// finish tells the receiver that the session has ended, unless it has already been told.
func (e *Conn) finish(code wsproto.Code, cause error) {
	e.State = session.StateEnded
	if e.IsReported() {
		return
	}
	e.Fails(cause)
	e.Worker().Over(e, code)
	e.cause = cause
	e.recv.Closed(e, code, nil)
}

// closeConns closes each HTTP connection of the session with the function how, and drops pending data.
func (e *Conn) closeConns(how func(session.Transport)) {
	for _, q := range [...]*requester{e.up, e.down, e.next} {
		if q != nil {
			q.leave(how)
		}
	}
	e.message.Release()
	buffers.Put(e.out)
	e.up, e.down, e.next, e.out = nil, nil, nil, nil
	if e.stopTimer != nil {
		e.stopTimer()
		e.stopTimer = nil
	}
}
