package session

import (
	"errors"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An Emulated is a WebSocket to a back end that HTTP requests carry (protocol.md §6):
//
//	create      POST         ──▶ 201 and where the others go
//	downstream  GET          ──▶ 200 and frames until RECONNECT, then the next GET
//	upstream    POST frames  ──▶ 200, then the next POST
//
// An upstream request has a length and all its frames, so that a proxy on the way has no reason
// to hold them back. One that holds back the downstream is noticed; then each answer is as short
// as can be (a long-poll).
type Emulated struct {
	Entry
	*Dialing
	to       DialInfo // for each of its connections
	recv     Receiver
	cause    error
	protocol string // offered

	up                   *requester // for the create, then upstream requests; nil without a connection
	down, next           *requester // next was asked for before down has ended
	upTarget, downTarget string     // of requests; "" before the back end has agreed
	ups, downs           int64      // requests so far, which number them
	reached              bool       // see WasReached
	polls                bool       // a proxy holds back what does not end

	dec     wse.Decoder
	silence silence       // of the downstream
	idle    time.Duration // that the back end has promised to end before; 0 for none

	message Assembler       // for the back end, without its end
	out     *buffers.Buffer // frames for the next upstream request; nil for none
	sending int             // bytes of the upstream request under way
	high    int             // see SetHighWater
	full    bool            // Drained is owed
	posted  bool            // flush is about to run

	stopTimer func() // of the close timeout; nil before the end
}

// Dial connects and opens a WebSocket as d says, offering protocol unless it is empty.
// recv gets the conversation's events.
func (d *Dialing) Dial(w *Worker, to DialInfo, protocol string, recv Receiver) Dialed {
	if !d.Emulated {
		return DialWebSocket(w, to, d, protocol, recv)
	}
	e := &Emulated{Entry: w.far(), recv: recv, protocol: protocol}
	e.create(to, d)
	return e
}

func (e *Emulated) create(to DialInfo, d *Dialing) {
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
func (e *Emulated) head(method, target string, n int64, fields ...string) []byte {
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
func (e *Emulated) created(content []byte) (err error) {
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
func (e *Emulated) redirected(r *http1.Response) bool {
	to := e.follows(r)
	if to == "" {
		return false
	}
	to = strings.Replace(to, string(wse.AppendCreateSuffix(nil, wse.BinaryMixed)), "", 1)
	e.leave(Transport.Close)
	e.Redirected(e.Worker(), to, func(to DialInfo, next *Dialing) {
		switch {
		case e.State == StateEnded:
		case next == nil:
			e.lose(errRedirected)
		default:
			e.create(to, next)
		}
	})
	return true
}

// Pause implements [Channel].
func (e *Emulated) Pause() {
	e.Pauses()
	e.silence.pause()
	if e.down != nil {
		e.down.t.Pause()
	}
}

// Resume implements [Channel].
func (e *Emulated) Resume() {
	e.Resumes()
	e.silence.resume(e.Worker())
	if e.down != nil {
		e.down.t.Resume()
	}
}

// Kind implements [Dialed], as the following methods do. A connection to a backend follows its client through reloads,
// upgrades and drains.
func (e *Emulated) Kind() Kind                   { return KindEmulated }
func (e *Emulated) Connection() Transport        { return nil }
func (e *Emulated) Served() any                  { return e.recv.Pair() }
func (e *Emulated) Describe(*About)              {}
func (e *Emulated) HasBacklog() bool             { return e.Over() }
func (e *Emulated) IsWaiting() bool              { return false }
func (e *Emulated) Reassign(*Route, ClaimHolder) {}
func (e *Emulated) Evict()                       { e.Abort() }
func (e *Emulated) Revoke(wsproto.Code, string)  { e.Abort() }
func (e *Emulated) SendSignal([]byte) bool       { return false }
func (e *Emulated) Detach(wsproto.Code) bool     { return false }
func (e *Emulated) Drain(wsproto.Code) bool      { return false }
func (e *Emulated) Confirm(string)               { e.Close(wsproto.CodeNormal, "") }
func (e *Emulated) IsUnconfirmed() bool          { return e.State == StateClosing && !e.Out.IsEmpty() }
func (e *Emulated) Follows() bool                { return false }
func (e *Emulated) Link() *WebSocket             { return nil }
func (e *Emulated) RemoteAddr() netip.AddrPort   { return e.to.Addr }
func (e *Emulated) WasReached() bool             { return e.reached }
func (e *Emulated) Cause() error                 { return e.cause }

func (e *Emulated) Rehome(recv Receiver, d *Dialing, to DialInfo) {
	e.recv = recv
	if d != nil && d.Emulated { // else it needs the old one for its further requests
		to.Addr = e.to.Addr
		e.Dialing, e.to = d, to
	}
}

// CloseWrite implements [Channel]. The backend's further messages are discarded.
func (e *Emulated) CloseWrite(code wsproto.Code, reason string) bool {
	wasOpen := e.State == StateOpen
	e.Close(code, reason)
	return wasOpen
}

// Close implements [Channel]. An emulated WebSocket has no close codes.
func (e *Emulated) Close(wsproto.Code, string) {
	switch {
	case e.State != StateOpen:
	case e.upTarget == "":
		e.Abort()
	default:
		e.Ends(ByServer)
		e.State = StateClosing
		e.sayClose()
		e.Resume()
	}
}

// sayClose sends CLOSE behind what waits, and gives the back end the close timeout to answer.
func (e *Emulated) sayClose() {
	out := e.queue(0)
	out.B = wse.AppendClose(out.B)
	e.awaitClose()
}

// awaitClose starts the close timeout anew. It runs out only when the back end has received everything, and has had
// the time to answer the upstream request that is under way.
func (e *Emulated) awaitClose() {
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

func (e *Emulated) isSending() bool { return e.up != nil && e.up.connected && e.up.t.Sending() }

// settle lets go of the connections when both sides have said all.
func (e *Emulated) settle() {
	if e.State == StateEnded && e.waiting() == 0 && e.down == nil {
		e.leave(Transport.Close)
	}
}

// Abort implements [Channel].
func (e *Emulated) Abort() {
	e.Ends(ByServer)
	e.end(wsproto.CodeAbnormal)
}

// end cuts the conversation. Its receiver is told in the next turn of the loop.
func (e *Emulated) end(code wsproto.Code) {
	e.State = StateEnded
	e.leave(Transport.Abort)
	e.Worker().Loop.Post(func() { e.finish(code, nil) })
}

// broken is the end of a back end that breaks the protocol.
func broken(err error) error { return &wsproto.CloseError{Code: wsproto.CodeProtocolError, Err: err} }

// fail ends the conversation for an answer to q. A back end whose downstream breaks the protocol is told
// so by CLOSE.
func (e *Emulated) fail(q *requester, err error) {
	if fault := new(wsproto.CloseError); q != e.down || e.State != StateOpen || !errors.As(err, &fault) {
		e.lose(err)
		return
	}
	q.asked = ignores
	e.sayClose()
	e.finish(wsproto.CodeAbnormal, err)
}

// lose cuts the conversation and tells its receiver that there was no orderly end.
func (e *Emulated) lose(cause error) {
	e.leave(Transport.Abort)
	e.finish(wsproto.CodeAbnormal, cause)
}

// finish tells the receiver, once, that the conversation is over.
func (e *Emulated) finish(code wsproto.Code, cause error) {
	e.State = StateEnded
	if e.isTold() {
		return
	}
	e.Fails(cause)
	e.Worker().Over(e, code)
	e.cause = cause
	e.recv.Closed(e, code, nil)
}

// leave ends all connections in that way, and drops what waits.
func (e *Emulated) leave(how func(Transport)) {
	for _, q := range [...]*requester{e.up, e.down, e.next} {
		if q != nil {
			q.leave(how)
		}
	}
	e.up, e.down, e.next = nil, nil, nil
	e.message.Release()
	if e.out != nil {
		buffers.Put(e.out)
		e.out = nil
	}
	if e.stopTimer != nil {
		e.stopTimer()
		e.stopTimer = nil
	}
}
