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

// A Conn is a WebSocket to a back end that HTTP requests carry (protocol.md §6):
//
//	create      POST         ──▶ 201 and where the others go
//	downstream  GET          ──▶ 200 and frames until RECONNECT, then the next GET
//	upstream    POST frames  ──▶ 200, then the next POST
//
// An upstream request has a length and all its frames, so that a proxy on the way has no reason
// to hold them back. One that holds back the downstream is noticed; then each answer is as short
// as can be (a long-poll).
type Conn struct {
	session.Entry
	*session.Dialing
	to       session.DialInfo // for each of its connections
	recv     session.Receiver
	cause    error
	protocol string // offered

	up                   *requester // for the create, then upstream requests; nil without a connection
	down, next           *requester // next was asked for before down has ended
	upTarget, downTarget string     // of requests; "" before the back end has agreed
	ups, downs           int64      // requests so far, which number them
	reached              bool       // see WasReached
	polls                bool       // a proxy holds back what does not end

	dec     wse.Decoder
	heardAt uint32        // the tick of the latest bytes on the downstream
	isHeld  bool          // the downstream is not read, so its silence means nothing
	idle    time.Duration // that the back end has promised to end before; 0 for none

	message session.Assembler // for the back end, without its end
	out     *buffers.Buffer   // frames for the next upstream request; nil for none
	sending int               // bytes of the upstream request under way
	high    int               // see SetHighWater
	full    bool              // Drained is owed
	posted  bool              // flush is about to run

	stopTimer func() // of the close timeout; nil before the end
}

// Dial connects and opens an emulated WebSocket as d says, offering protocol unless it is empty.
// recv gets the conversation's events.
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

// head is that of request number n, in the worker's scratch memory.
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

// created begins the conversation with the content of the answer to the create.
func (e *Conn) created(content []byte) (err error) {
	if e.upTarget, e.downTarget, err = wse.ParseCreated(string(content)); err != nil {
		return err
	}
	e.down = e.askDown(nil)
	e.listen()
	e.recv.Connected(e)
	e.flush()
	return nil
}

// redirected goes on where the answer to a create leads, if it leads anywhere.
func (e *Conn) redirected(r *http1.Response) bool {
	to := e.Location(r)
	if to == "" {
		return false
	}
	to = strings.Replace(to, string(wse.AppendCreateSuffix(nil, wse.BinaryMixed)), "", 1)
	e.leave(session.Transport.Close)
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
		e.isHeld, e.heardAt = false, e.Worker().Ticks()
	}
	if e.down != nil {
		e.down.t.Resume()
	}
}

// Kind implements [session.Dialed], as the following methods do. A connection to a backend follows its client through reloads,
// upgrades and drains.
func (e *Conn) Kind() session.Kind                           { return session.KindEmulated }
func (e *Conn) Connection() session.Transport                { return nil }
func (e *Conn) Served() any                                  { return e.recv.Pair() }
func (e *Conn) Describe(*session.About)                      {}
func (e *Conn) HasBacklog() bool                             { return e.Over() }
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
	if d != nil && d.Emulated { // else it needs the old one for its further requests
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
		e.sayClose()
		e.Resume()
	}
}

// sayClose sends CLOSE behind what waits, and gives the back end the close timeout to answer.
func (e *Conn) sayClose() {
	out := e.queue(0)
	out.B = wse.AppendClose(out.B)
	e.awaitClose()
}

// awaitClose starts the close timeout anew. It runs out only when the back end has received everything, and has had
// the time to answer the upstream request that is under way.
func (e *Conn) awaitClose() {
	w := e.Worker()
	if e.stopTimer != nil {
		e.stopTimer()
	}
	d, wasSending := w.CloseTimeout, e.isSending()
	if e.sending > 0 {
		d += w.AnswerTimeout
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

// settle lets go of the connections when both sides have said all.
func (e *Conn) settle() {
	if e.State == session.StateEnded && e.waiting() == 0 && e.down == nil {
		e.leave(session.Transport.Close)
	}
}

// Abort implements [session.Channel].
func (e *Conn) Abort() {
	e.Ends(session.ByServer)
	e.end(wsproto.CodeAbnormal)
}

// end cuts the conversation. Its receiver is told in the next turn of the loop.
func (e *Conn) end(code wsproto.Code) {
	e.State = session.StateEnded
	e.leave(session.Transport.Abort)
	e.Worker().Loop.Post(func() { e.finish(code, nil) })
}

// broken is the end of a back end that breaks the protocol.
func broken(err error) error { return &wsproto.CloseError{Code: wsproto.CodeProtocolError, Err: err} }

// fail ends the conversation for an answer to q. A back end whose downstream breaks the protocol is told
// so by CLOSE.
func (e *Conn) fail(q *requester, err error) {
	if fault := new(wsproto.CloseError); q != e.down || e.State != session.StateOpen || !errors.As(err, &fault) {
		e.lose(err)
		return
	}
	q.asked = ignores
	e.sayClose()
	e.finish(wsproto.CodeAbnormal, err)
}

// lose cuts the conversation and tells its receiver that there was no orderly end.
func (e *Conn) lose(cause error) {
	e.leave(session.Transport.Abort)
	e.finish(wsproto.CodeAbnormal, cause)
}

// finish tells the receiver, once, that the conversation is over.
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

// leave ends all connections in that way, and drops what waits.
func (e *Conn) leave(how func(session.Transport)) {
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
