package websocket

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A Conn is a WebSocket connection (RFC 6455) from a client ([Accept]) or to a backend ([Dial]). It may be used only on
// its event loop. An idle Conn holds no buffer.
type Conn struct {
	session.Entry
	t       session.Transport
	recv    session.Receiver
	in      *incoming // in is the state of the incoming message. It is nil between messages.
	extra   *extra    // extra holds optional state, and is nil for most clients.
	silence silence
	rate    controlRate // rate limits the peer's control frames.
	out     outgoing
}

// An extra holds the state that few WebSockets need, which keeps a Conn small. A nil extra is equivalent to the zero
// value.
type extra struct {
	dialed  *dialed         // dialed is set on a connection to a backend.
	ext     *extension      // ext is set if the client has negotiated extensions of KAAZING Gateway.
	deflate *compression    // deflate is set if the client has negotiated permessage-deflate.
	pong    *buffers.Buffer // pong is the payload of a Pong that waits to be sent, or nil.
	ping    bool            // A Ping waits to be sent.
	marks   bool            // The client is sent position markers; see [session.Positions].

	isGateway    bool     // The client's Pong has shown it to be another gateway; see Closing.IsGateway.
	reportsPause bool     // A timer is set to send progress reports while reading is paused.
	closing      *Closing // closing is nil until a Close frame is sent or received.
	reading      session.ReadProgress
}

// Accept begins the session of a client whose handshake is complete.
func Accept(w *session.Worker, t session.Transport, r *session.Route, u *session.Upgrade) *Conn {
	s := &Conn{t: t}
	t.SetHandler(s)
	w.Add(s, r, session.WebSockets)
	s.begin(u)
	return s
}

// Continue makes s a session of r after KAAZING's extended handshake, which is a second upgrade nested in the
// WebSocket. The extensions of the outer handshake stay in effect.
func (s *Conn) Continue(r *session.Route, u *session.Upgrade) {
	w := s.Worker()
	if x := s.extra; x != nil && x.ext != nil {
		u.Extensions.PingPong = u.Extensions.PingPong || x.ext.granted.PingPong
		u.Extensions.Idle = max(u.Extensions.Idle, x.ext.granted.Idle)
		x.ext = nil
	}
	stateOf(w).reply.settle()
	w.Restart(s, r)
	s.begin(u)
}

func (s *Conn) begin(u *session.Upgrade) {
	r := s.Route()
	s.Worker().RecordArrival(s, u)
	if u.Deflate {
		s.ensureExtra().deflate = newCompression(&r.Options, u.Terms)
	}
	if u.Extensions.PingPong || u.Extensions.Idle > 0 {
		s.ensureExtra().ext = &extension{granted: u.Extensions, lastWrite: s.Worker().Ticks()}
	}
	if u.Since != nil {
		s.ensureExtra().marks = true
	}
	s.silence.heard(s.Worker())
	r.Tune(s.t)
	s.t = s.Throttled(s.t, s, session.Frames)
	s.SetProgress(u.Progress)
	s.recv = session.Discard{}
	if u.Heartbeat != nil {
		h := &heartbeat{Receiver: session.Discard{}, ws: s, text: u.Heartbeat}
		s.recv = h // Set this before Open, so that messages sent during Open get their progress reports.
		h.Receiver = r.Open(s, &u.Request)
	} else {
		s.recv = r.Open(s, &u.Request)
	}
	s.arm()
}

// Kind returns [session.KindWebSocket].
func (s *Conn) Kind() session.Kind { return session.KindWebSocket }

// Connection returns the underlying transport.
func (s *Conn) Connection() session.Transport { return s.t }

// Served returns the proxy's [session.Pair] for this session, or nil if it is not proxied.
func (s *Conn) Served() any { return s.recv.Pair() }

// HasBacklog reports whether outgoing bytes are queued because the peer reads too slowly.
func (s *Conn) HasBacklog() bool { return session.IsBehind(s.t) || s.Congested() }

// IsWaiting reports whether a reload must postpone moving the session, as while its backend is being dialed.
func (s *Conn) IsWaiting() bool { return s.recv.IsWaiting() }

// Evict closes the WebSocket with 1012 (service restart), because it cannot survive a binary upgrade.
func (s *Conn) Evict() { s.Close(wsproto.CodeServiceRestart, "") }

// Detach reports false, because a plain WebSocket cannot be disconnected and resumed later.
func (s *Conn) Detach(wsproto.Code) bool { return false }

// Link returns the WebSocket that carries the session, which is s itself.
func (s *Conn) Link() session.Channel { return s }

// Drain sends a Close frame with code for a graceful shutdown, and keeps delivering the peer's messages. It reports
// false if either side has already begun to close.
func (s *Conn) Drain(code wsproto.Code) bool {
	if s.AwaitsAnswer() {
		return false
	}
	holdClose(s)
	return s.CloseWrite(code, "")
}

// Describe records in a when the peer was last heard from, and whether its messages are being discarded.
func (s *Conn) Describe(a *session.About) {
	a.Heard, a.Fenced = s.Worker().Loop.Now().Add(-s.silence.lasts(s.Worker())), s.Discards()
}

// Of returns the WebSocket connection that currently underlies ch, or nil if there is none. ch may be nil.
func Of(ch session.Channel) *Conn {
	if ch == nil {
		return nil
	}
	return asConn(ch.Link())
}

func asConn(c session.Session) *Conn {
	s, _ := c.(*Conn)
	return s
}

// ensureExtra returns s.extra, and allocates it on first use.
func (s *Conn) ensureExtra() *extra {
	if s.extra == nil {
		s.extra = new(extra)
	}
	return s.extra
}

// maxHeld is the size in bytes of the largest incoming frame that is buffered until complete. Larger frames are
// delivered in chunks as they arrive.
const maxHeld = 64 << 10

const maxControl = 125 // This is the largest payload of a control frame (RFC 6455 §5.5).

// Data implements [session.Handler]. It decodes the frames in p, unmasks them in place, and delivers them to the
// service.
func (s *Conn) Data(p []byte) {
	if s.State == session.StateEnded {
		return
	}
	if s.hasBegunClosing() {
		wantsInput := s.readWhileClosing(p)
		if !wantsInput {
			return
		}
	}
	w := s.Worker()
	if s.HasProgress() {
		s.reportUpload(len(p))
	}
	if !s.textPings() {
		s.silence.heard(w)
	}
	l := stateOf(w)
	l.reply.begin(s, p)
	for at := 0; at < len(p) && s.State != session.StateEnded && !s.AwaitsAnswer(); {
		limits := s.limits()
		if len(p)-at >= session.LargePayload {
			limits = s.keepingMask(limits)
		}
		if s.in == nil {
			s.borrowIncoming(l)
		}
		n, ok, err := s.in.dec.Next(p[at:], limits, &w.Frame)
		at += n
		if err != nil {
			s.Fail(err)
			break
		}
		if !ok {
			break
		}
		w.HasMoreInput = at < len(p)
		l.reply.endsTurn = at == len(p) && s.t.DeliversWholeReads()
		l.reply.at(at, s.in.dec.HeaderBytes(), &w.Frame)
		if !l.reply.joins(&w.Frame) {
			l.reply.change(&w.Frame)
		}
		l.reply.in++
		s.frame(&w.Frame)
		if l.reply.inflated >= maxInflatedPerRead {
			s.postpone(p[at:])
			break
		}
	}
	s.returnIncoming(l)
	w.HasMoreInput = false
	l.reply.done()
}

func (s *Conn) limits() *wsproto.Limits {
	switch x := s.extra; {
	case x == nil:
	case x.dialed != nil && x.dialed.deflates:
		return &deflatedLimits
	case x.dialed != nil:
		return &dialedLimits
	case x.deflate != nil:
		return &x.deflate.limits
	}
	return s.Tally.Limits
}

// frame handles one frame or chunk from the decoder.
func (s *Conn) frame(f *wsproto.Frame) {
	if s.extra != nil && s.extra.ext != nil && f.Op != wsproto.OpPong {
		// With KAAZING's extensions, a Pong frame is not taken as the answer to our ping.
		s.silence.heard(s.Worker())
	}
	if f.Op.Control() {
		if s.bufferFrame(f, maxControl) {
			s.onControl(f)
			s.release()
		}
		return
	}
	if s.Discards() {
		unmask(f)
		session.MarkLost(s, f.Data)
		return
	}
	if s.tooManyFragments() {
		s.Fail(errFragments)
		return
	}
	if s.bufferFrame(f, maxHeld) {
		s.deliver(f)
		s.release()
	}
}

func (s *Conn) deliver(f *wsproto.Frame) {
	switch x := s.extra; {
	case x == nil:
		s.recv.Frame(s, f)
	case s.textPings():
		x.ext.receive(s, f)
	case x.deflate != nil:
		x.deflate.receive(s, f)
	default:
		s.recv.Frame(s, f)
	}
}

// bufferFrame reports whether f can be handled now, because it is complete or larger than limit. Otherwise it buffers
// the chunk. When the last chunk arrives, it makes f the whole frame, which is valid until release is called.
func (s *Conn) bufferFrame(f *wsproto.Frame, limit int64) bool {
	if f.Whole() || f.Len > limit {
		return true
	}
	s.in.held = session.AppendChunk(s.in.held, f)
	if !f.End() {
		return false
	}
	f.Off, f.Data = 0, s.in.held.B
	s.loop().reply.detach()
	return true
}

// Drained is called when the send queue has room again. It sends deferred control frames, and tells the service. If the
// full queue had blocked a Ping, this counts as the peer's sign of life.
func (s *Conn) Drained() {
	s.NoteDrained()
	s.rate.allowDelayed()
	if s.extra != nil && s.extra.ping {
		s.silence.heard(s.Worker())
		s.extra.ping = s.out.inFrame
	}
	s.flushControl()
	if s.textPings() && s.extra.ext.owedPong && s.State == session.StateOpen {
		s.extra.ext.pay(s)
	}
	if !s.IsReported() {
		s.recv.Drained(s)
	}
}

// Closed reports the end of the connection to the service, frees the buffers, and unregisters the session.
func (s *Conn) Closed(err error) {
	s.lose(err)
	s.release()
	if x := s.extra; x != nil {
		x.clearDeferred()
		if x.deflate != nil {
			x.deflate.release()
			x.deflate.out.release()
			if x.deflate.job != nil {
				s.loop().inflations.cancel(x.deflate.job)
			}
		}
	}
	delete(s.loop().pinged, &s.Entry)
	s.Worker().Remove(s)
}

// ReadsToEnd is a marker method that makes the transport deliver all input even after a write has failed.
func (s *Conn) ReadsToEnd() {}

// RemoteAddr implements [session.Channel].
func (s *Conn) RemoteAddr() netip.AddrPort { return s.t.RemoteAddr() }

// Pause stops reading from the peer, and suspends its inactivity timeout.
func (s *Conn) Pause() {
	if s.silence&paused == 0 {
		s.Pauses()
	}
	s.silence.pause()
	if s.hasBegunClosing() {
		s.extra.closing.clock.Paused()
	}
	s.reportPause()
	s.t.Pause()
}

// Resume continues reading after Pause, and restarts the inactivity timeout.
func (s *Conn) Resume() {
	if s.silence&paused != 0 {
		s.rate.allowDelayed()
	}
	s.Resumes()
	s.silence.resume(s.Worker())
	s.t.Resume()
}

// Congested reports whether the send queue is above its high-water mark.
func (s *Conn) Congested() bool { return s.t.Congested() && s.NoteFull(s.t) }

// SetHighWater sets the size of the send queue, in bytes, above which backpressure applies.
func (s *Conn) SetHighWater(n int) { s.t.SetHighWater(n) }

// Abort closes the connection at once, without a Close frame, and drops the queued data.
func (s *Conn) Abort() {
	s.Ends(session.ByServer)
	s.t.Abort()
}

// tooManyFragments reports whether a client has split the current message into excessively many small fragments.
func (s *Conn) tooManyFragments() bool {
	n := s.in.dec.Fragments()
	return n > maxFragments && s.in.dec.Announced() < int64(n)*minFragment && !s.isBackend()
}

// HandlerFor returns the handler to install on the connection so that h gets its input: the throttle of s if there is
// one, and otherwise h.
func (s *Conn) HandlerFor(h session.Handler) session.Handler { return session.HandlerOf(s.t, h) }
