package front

import (
	"bytes"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// downstream answers the request for a downstream (protocol.md §6.5).
func (x *exchange) downstream(req *request) outcome {
	s, err := x.w.sessionOf(req)
	if err != nil {
		return x.refuseWSE(err)
	}
	polls := req.target.Params.Proxy || strings.EqualFold(string(req.header("X-Kaazing-Proxy-Buffering")), "on")
	if err = s.startDownstream(req, polls); err != nil {
		return x.refuseWSE(err)
	}
	x.lastSession = s
	if req.target.Params.Proxy && !req.target.Params.SameScheme && req.route.Sibling != "" {
		return x.toSibling(s, req)
	}
	s.supersede()
	s.beatEvery(req.target.Params.Heartbeat)
	if polls {
		return x.longPoll(s, req)
	}
	return x.stream(s, req)
}

// startDownstream judges a downstream request; a bad one ends the session.
func (s *emulated) startDownstream(req *request, polls bool) error {
	err := s.number(req, &s.downSeq)
	switch m := string(req.Method); {
	case err != nil:
	case m != "GET" && m != "POST" || req.isHead:
		err = wse.MethodError(req.Method)
	case polls && !s.is(modeSequenced):
		err = errUpstream
	}
	if err != nil {
		s.reset()
	}
	return err
}

// idle is the silence after which the client gives us up. A heartbeat leaves
// in good time before.
func (s *emulated) idle() time.Duration { return wse.IdleTimeout(s.route.Options.Inactivity) }

// beatEvery sets the heartbeat to what the client wishes, 0 for nothing, but in
// time for all that it was promised.
func (s *emulated) beatEvery(wish time.Duration) {
	limit := s.idle()
	if s.is(modePromised) {
		limit = min(limit, s.route.Options.Inactivity)
	}
	s.period = session.TicksOf(limit - limit/4)
	if wish > 0 {
		s.period = min(s.period, session.TicksOf(wish))
	}
}

// toSibling sends a client behind a buffering proxy to our TLS address. The
// request has used its number up.
func (x *exchange) toSibling(s *emulated, req *request) outcome {
	w := x.w
	w.url = append(w.url[:0], req.route.Sibling...)
	w.url = wse.AppendDataPath(bytes.TrimSuffix(w.url, []byte{'/'}), wse.Downstream, s.enc, &s.id)
	w.url = wse.AppendQuery(w.url, req.Head.RawQuery)
	r := &w.res.Reply
	r.Status = 301
	r.Add([]byte("Location"), w.url)
	return answered
}

// supersede ends the downstream under way in favour of a new one.
func (s *emulated) supersede() {
	s.reconnect()
	s.disarm()
	if s.is(modeServed) {
		s.Tally.Reconnects++
	}
	s.set(modeServed, true)
	if !s.is(modePinged) {
		s.pingTick = s.w.Ticks()
	}
}

// stream begins a response that lasts. The connection carries nothing else
// from now on.
func (x *exchange) stream(s *emulated, req *request) outcome {
	w := x.w
	p := new(req.streamParams())
	r := &w.res.Reply
	w.Out = w.Out[:0]
	wse.DownstreamHead(r, s.enc, p, s.idle(), false)
	var t session.Transport = x.t
	if p.BlockPadding > 0 && req.via == httpxe.Plain {
		z := &padded{Filter: transport.Filter{Transport: x.t}, outlet: &s.outlet, block: p.BlockPadding}
		r.Add([]byte("Content-Encoding"), []byte("gzip"))
		w.render()
		x.t.Write(z.gzip.AppendHead(w.Out))
		w.Out, t = w.Out[:0], z
	} else {
		w.render()
	}
	head := len(w.Out)
	if !s.route.Strict {
		w.Out = wse.AppendNOP(w.Out)
	}
	wait := p.FirstFlush > 0 && len(s.queued()) > 0 && s.State == session.StateOpen
	if !wait {
		w.Out = append(w.Out, s.queued()...)
	}
	w.Out = wse.AppendPadding(w.Out, len(w.Out)-head, p.Padding)
	t.Send(w.Out)
	x.served(req.delivery, r.Status, len(w.Out)-head, false)

	t.SetTimeout(0)
	t.SetHandler(s)
	s.Route().Tune(x.t)
	s.attach(t, len(w.Out)-head, p.Buffer)
	x.recycle()
	if wait {
		s.held = true
		t.SetTimeout(min(p.FirstFlush, session.DurationOf(s.period)))
		return ended
	}
	s.flushed()
	return ended
}

// flushed follows a response that has taken all that was queued.
func (s *emulated) flushed() {
	drained := s.emptied()
	switch {
	case s.State != session.StateOpen || s.full():
		s.reconnect()
	default:
		s.arm()
	}
	if drained {
		s.Drained()
	}
}

// reconnect ends the downstream under way; the session goes on with another,
// unless it is closing.
func (s *emulated) reconnect() {
	switch {
	case s.poll != nil:
		s.answerPoll()
	case s.t != nil:
		if s.held {
			s.t.Write(s.queued())
			s.emptied()
		}
		s.w.Out = wse.AppendReconnect(s.w.Out[:0])
		s.t.Write(s.w.Out)
		s.detach()
		s.responded()
	}
}

// responded follows the end of a downstream.
func (s *emulated) responded() {
	switch {
	case s.State == session.StateOpen:
		s.arm()
	case s.is(modePeerClosed):
		s.remove()
	case s.State == session.StateClosing:
		s.clock = new(session.CloseClock)
		s.clock.Start(s.w.Worker, s.closingPeer())
		s.after(s.clock.Interval())
	}
}

// A padded is the transport of a downstream whose client sees nothing before a
// block of some kilobytes has come: gzip, and padding behind each write
// (protocol.md §6.5, ".kbp").
type padded struct {
	transport.Filter
	gzip  wse.Gzip
	block int // bytes of padding

	outlet *outlet // writes to it
	burst  int     // bytes of padding since the last call of catchUp
	isOwed bool    // catchUp is posted
}

// maxPaddingBurst is the number of bytes of padding from which the writes of one turn of the loop share a block.
// Otherwise each echo of a message of two bytes would cost as much padding as its client has asked for.
const maxPaddingBurst = 64 << 10

// Write implements [session.Transport].
func (t *padded) Write(p []byte) { t.pass(p, t.Transport.Write) }

// Send implements [session.Transport].
func (t *padded) Send(p []byte) { t.pass(p, t.Transport.Send) }

// Lend implements [session.Transport]; what goes out is this client's own.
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
		t.outlet.w.Loop.Post(t.catchUp)
	}
	b := buffers.Get(2*len(p) + block + 8) // ample room for the headers of the blocks
	b.B = t.gzip.Append(b.B, p, block)
	write(b.B)
	buffers.Put(b)
}

// catchUp sends one block for all the writes that have had none.
func (t *padded) catchUp() {
	t.burst, t.isOwed = 0, false
	if t.outlet.t == session.Transport(t) {
		t.Write(nil)
	}
}
