package wseclient

import (
	"cmp"
	"os"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

const (
	// maxEmulated is the size in bytes of the largest message in either direction. It is held until
	// it is whole.
	maxEmulated = 16 << 20
	// proxyDelay is how long the content of a downstream may take to begin. If it takes longer, a
	// proxy holds it back.
	proxyDelay = 3 * time.Second
	// maxBeat is how often a back end behind a proxy is to show that it lives, at least: many proxies
	// cut what has been silent for a minute.
	maxBeat = 30 * time.Second
	// defaultIdle is the X-Idle-Timeout of a back end that names none.
	defaultIdle = time.Minute
)

var emulatedOptions = wse.Options{MaxMessage: maxEmulated, Ping: true}

// askDown asks for a downstream, on the connection q if that is not nil.
func (e *Conn) askDown(q *requester) *requester {
	target := e.downTarget
	if e.polls {
		target = wse.WithToken(wse.WithToken(target, ".ki=p"), ".kd=s")
	}
	if beat := e.beat(); beat > 0 {
		target = wse.WithToken(target, ".kkt="+strconv.Itoa(int(beat/time.Second)))
	}
	e.downs++
	return e.ask(q, receives, e.head("GET", target, e.downs))
}

// beat is how often the back end is asked to show that it lives, in whole seconds; 0 when that is left
// to it.
func (e *Conn) beat() time.Duration {
	switch {
	case e.Inactivity > 0:
		return min(max(e.Inactivity/2, time.Second), maxBeat).Truncate(time.Second)
	case e.polls:
		return maxBeat
	}
	return 0
}

// limit is how long the back end may be silent. What it does within the time that it has promised may
// take a while to arrive.
func (e *Conn) limit() time.Duration {
	if beat := e.beat(); beat > 0 {
		return max(e.Inactivity, 2*beat)
	}
	idle := cmp.Or(e.idle, defaultIdle)
	return idle + idle/2
}

// promised takes note of the idle timeout that the head of a downstream names, in seconds.
func (e *Conn) promised(r *http1.Response) {
	v, _ := r.Header("X-Idle-Timeout")
	n, _ := strconv.ParseUint(string(v), 10, 16)
	e.idle = time.Duration(n) * time.Second
}

func (e *Conn) silence() time.Duration {
	return session.DurationOf(e.Worker().Ticks() - e.lastReadTick)
}

// listen reads from the downstream, unless the conversation is paused.
func (e *Conn) listen() {
	e.lastReadTick = e.Worker().Ticks()
	if e.isHeld {
		e.down.t.Pause()
	} else {
		e.down.t.Resume()
	}
	e.down.t.SetTimeout(min(proxyDelay, e.limit()))
}

// quiet handles a downstream that may have been silent for too long.
func (e *Conn) quiet() {
	switch {
	case e.isHeld:
		e.lastReadTick = e.Worker().Ticks()
	case !e.down.heard && !e.polls:
		e.polls = true
		e.next = e.askDown(nil) // has the back end end the one before, behind which this one waits
		e.next.t.Pause()
		e.next.t.SetTimeout(0)
	case e.silence() >= e.limit():
		e.lose(os.ErrDeadlineExceeded)
		return
	}
	e.down.t.SetTimeout(max(e.limit()-e.silence(), session.Tick))
}

// receive handles the frames of a downstream. It reports whether RECONNECT has ended that.
func (e *Conn) receive(q *requester, p []byte) (ended bool, err error) {
	e.lastReadTick = e.Worker().Ticks()
	var f wse.Frame
	for q.asked == receives {
		n, ok, err := e.dec.Next(p, &emulatedOptions, &f)
		switch {
		case err != nil:
			return false, protocolError(err)
		case !ok:
			return false, nil
		case f.Op == wse.OpReconnect:
			return true, nil
		}
		p = p[n:]
		e.frame(&f)
	}
	return false, nil
}

func (e *Conn) frame(f *wse.Frame) {
	switch f.Op {
	case wse.OpPing:
		if !e.Congested() {
			out := e.queue(0)
			out.B = wse.AppendPong(out.B, wse.BinaryMixed)
		}
	case wse.OpClose:
		if e.State == session.StateOpen {
			e.Ends(session.ByClient)
			e.sendClose()
		}
		e.finish(wsproto.CodeNormal, nil)
	case wse.OpText, wse.OpBinary:
		if e.State != session.StateOpen {
			return
		}
		op := wsproto.OpBinary
		if f.Op == wse.OpText {
			op = wsproto.OpText
		}
		m := &e.Worker().Frame
		*m = wsproto.Frame{Op: op, Fin: true, Len: int64(len(f.Data)), Data: f.Data}
		e.Received(m)
		e.recv.Frame(e, m)
	}
}

// reconnect goes on behind the RECONNECT of the downstream q.
func (e *Conn) reconnect(q *requester) {
	e.dec.Reset()
	free := q.free()
	switch {
	case e.State == session.StateEnded:
		e.down = nil
		e.settle()
		return
	case e.next != nil:
		e.down, e.next = e.next, nil
	default:
		e.down = e.askDown(free)
	}
	e.listen()
}

// SendFrame implements [session.Channel].
func (e *Conn) SendFrame(f *wsproto.Frame) {
	if e.State != session.StateOpen || f.Op.Control() {
		return
	}
	e.Sent(f)
	payload, op, whole := e.message.Add(f)
	if whole {
		out := e.queue(len(payload))
		out.B = wse.AppendMessage(out.B, wse.BinaryMixed, op == wsproto.OpText, payload)
		e.message.Release()
	}
	if e.message.Len() > maxEmulated || e.waiting() > 2*maxEmulated {
		e.Ends(session.ByLimit)
		e.end(wsproto.CodeTooBig)
	}
}

// SendShared implements [session.Channel].
func (e *Conn) SendShared(m *session.Shared) {
	for i := range m.Messages {
		p := m.Messages[i].Payload
		e.SendFrame(&wsproto.Frame{Op: m.Messages[i].Op, Fin: true, Len: int64(len(p)), Data: p})
	}
}

// framingBytes is room for the header of a frame, and for the command that ends a request.
const framingBytes = 16

// queue gives the buffer for what is said next, with room for a payload of n bytes. What is said in one turn of the
// loop leaves in one request.
func (e *Conn) queue(n int) *buffers.Buffer {
	e.out = buffers.Grow(e.out, n+framingBytes)
	if !e.posted {
		e.posted = true
		e.Worker().Loop.Post(func() {
			e.posted = false
			e.flush()
		})
	}
	return e.out
}

// flush sends what waits, unless an upstream request is under way. Until there is a connection for
// that, more can join what waits, and a reload takes it along.
func (e *Conn) flush() {
	switch {
	case e.out == nil || e.upTarget == "" || e.up != nil && e.up.asked != nothing:
		return
	case e.up == nil:
		e.up = e.ask(nil, connects, nil)
		return
	}
	frames := wse.AppendReconnect(e.out.B)
	e.sending = len(frames)
	e.ups++
	e.up = e.ask(e.up, sends, e.head("POST", e.upTarget, e.ups, "Content-Type", "application/octet-stream", "Content-Length", strconv.Itoa(len(frames))))
	e.up.t.Write(frames)
	e.out.B = frames
	buffers.Put(e.out)
	e.out = nil
}

// taken goes on after the answer to an upstream request.
func (e *Conn) taken() {
	e.sending = 0
	if e.full && e.waiting() <= e.high/2 {
		e.full = false
		if !e.IsReported() {
			e.recv.Drained(e)
		}
	}
	e.flush()
	if e.stopTimer != nil && e.sending > 0 {
		e.awaitClose()
	}
	e.settle()
}

// waiting is the number of bytes that the back end has yet to take.
func (e *Conn) waiting() int {
	if e.out == nil {
		return e.sending
	}
	return e.sending + len(e.out.B)
}

// Congested implements [session.Channel].
func (e *Conn) Congested() bool {
	e.high = cmp.Or(e.high, 64<<10)
	e.full = e.full || e.waiting() > e.high
	return e.full
}

// SetHighWater implements [session.Channel].
func (e *Conn) SetHighWater(n int) { e.high = n }
