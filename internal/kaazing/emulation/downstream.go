package emulation

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// idleTimeout returns the idle timeout after which the client considers the connection dead. Heartbeats are sent well before
// it.
func idleTimeout(r *session.Route) time.Duration { return wse.IdleTimeout(r.Options.Inactivity) }

// Supersede ends the current downstream response because the client has requested a new one. heartbeat is the heartbeat
// interval that the client asks for, or 0. A shorter interval is used if the client's idle timeout requires it.
func (s *WebSocket) Supersede(heartbeat time.Duration) {
	s.reconnect()
	s.Disarm()
	if s.is(modeServed) {
		s.Tally.Reconnects++
	}
	s.set(modeServed, true)
	if !s.is(modePinged) {
		s.pingTick = s.w.Ticks()
	}
	limit := idleTimeout(s.Route())
	if s.is(modeIdleTimeout) {
		limit = min(limit, s.Route().Options.Inactivity)
	}
	s.period = session.TicksOf(limit - limit/4)
	if heartbeat > 0 {
		s.period = min(s.period, session.TicksOf(heartbeat))
	}
}

// StreamHead fills in the status and headers of a streaming downstream response.
func (s *WebSocket) StreamHead(r *http1.Reply, p *wse.Params) {
	wse.DownstreamHead(r, s.enc, p, idleTimeout(s.Route()), false)
	if p.BlockPadding > 0 {
		r.Add([]byte("Content-Encoding"), []byte("gzip"))
	}
}

// Stream takes over conn for a streaming downstream response, whose header block is in the worker's Out buffer. The
// body begins with a NOP frame unless isStrict is set. onSent is called with the size of the body sent so far, before
// the session can end the response.
func (s *WebSocket) Stream(conn session.Transport, p *wse.Params, isStrict bool, onSent func(n int)) {
	w, t := s.w, conn
	if p.BlockPadding > 0 {
		z := &padded{Filter: transport.Filter{Transport: conn}, s: s, block: p.BlockPadding}
		conn.Write(z.gzip.AppendHead(w.Out))
		w.Out, t = w.Out[:0], z
	}
	head := len(w.Out)
	if !isStrict {
		w.Out = wse.AppendNOP(w.Out)
	}
	wait := p.FirstFlush > 0 && len(s.Queued()) > 0 && s.State == session.StateOpen
	if !wait {
		w.Out = append(w.Out, s.Queued()...)
	}
	w.Out = wse.AppendPadding(w.Out, len(w.Out)-head, p.Padding)
	t.Send(w.Out)

	t.SetTimeout(0)
	t.SetHandler(s)
	s.Route().Tune(conn)
	s.BeginResponse(t, len(w.Out)-head, p.Buffer)
	onSent(len(w.Out) - head)
	if wait {
		s.IsDelayed = true
		t.SetTimeout(min(p.FirstFlush, session.DurationOf(s.period)))
		return
	}
	s.flushed()
}

// flushed is called after the whole queue has been written to the response. It ends the response if that is due, and
// lets a paused service write again.
func (s *WebSocket) flushed() {
	drained := s.ClearQueue()
	switch {
	case s.State != session.StateOpen || s.IsFull():
		s.reconnect()
	default:
		s.arm()
	}
	if drained {
		s.Drained()
	}
}

// reconnect ends the current downstream with RECONNECT. The session continues on the next one, unless it is closing.
func (s *WebSocket) reconnect() {
	switch {
	case s.poll != nil:
		s.poll.respond()
	case s.Conn != nil:
		if s.IsDelayed {
			s.Conn.Write(s.Queued())
			s.ClearQueue()
		}
		s.w.Out = wse.AppendReconnect(s.w.Out[:0])
		s.Conn.Write(s.w.Out)
		s.EndResponse()
		s.responded()
	}
}

// responded is called after a downstream has ended. It starts the next timeout, or removes a closed session.
func (s *WebSocket) responded() {
	switch {
	case s.State == session.StateOpen:
		s.arm()
	case s.is(modePeerClosed):
		s.remove()
	case s.State == session.StateClosing:
		s.awaitCloseResponse()
	}
}

// A padded is the transport of a downstream whose client sees nothing until a block of several kilobytes has arrived.
// It encodes the body as gzip, and adds padding after each write (protocol.md §6.5, ".kbp").
type padded struct {
	transport.Filter
	gzip  wse.Gzip
	block int // bytes of padding per write

	s      *WebSocket // the session that writes to this transport
	burst  int        // bytes of padding since the last call of catchUp
	isOwed bool       // a call of catchUp has been posted
}

// maxPaddingBurst limits the padding per loop turn, in bytes. Beyond it, all remaining writes of the turn share one
// block of padding. Otherwise a client could make each two-byte echo cost kilobytes of padding.
const maxPaddingBurst = 64 << 10

// Write implements [session.Transport].
func (t *padded) Write(p []byte) { t.pass(p, t.Transport.Write) }

// Send implements [session.Transport].
func (t *padded) Send(p []byte) { t.pass(p, t.Transport.Send) }

// Lend implements [session.Transport]. It is the same as Send, because the encoded bytes differ for each client.
func (t *padded) Lend(p []byte) { t.Send(p) }

// Close implements [session.Transport].
func (t *padded) Close() {
	t.Transport.Write(t.gzip.AppendEnd(nil))
	t.Transport.Close()
}

func (t *padded) pass(p []byte, write func([]byte)) {
	block := 0
	switch {
	case t.burst < maxPaddingBurst:
		block = t.block
		t.burst += block
	case !t.isOwed:
		t.isOwed = true
		t.s.w.Loop.Post(t.catchUp)
	}
	b := buffers.Get(2*len(p) + block + 8) // ample room for the headers of the blocks
	b.B = t.gzip.Append(b.B, p, block)
	write(b.B)
	buffers.Put(b)
}

// catchUp sends one block of padding for all the writes that were sent without one.
func (t *padded) catchUp() {
	t.burst, t.isOwed = 0, false
	if t.s.Conn == session.Transport(t) {
		t.Write(nil)
	}
}
