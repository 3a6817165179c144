package session

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A WebSocket is a connection that speaks RFC 6455: that of a client after its
// upgrade ([Worker.Accept]), or ours to a back end ([DialWebSocket]). It belongs to its
// loop. An idle one holds no buffer.
type WebSocket struct {
	Entry
	t       Transport
	recv    Receiver
	in      *incoming // nil between messages
	extra   *extra    // nil for most
	silence silence
	rate    controlRate // of the peer
	out     outgoing
}

// An extra is what few WebSockets have. Its zero value is that of all others.
type extra struct {
	dialed  *dialed         // we are the client
	ext     *extension      // agreed on with a client of the vendor
	deflate *compression    // permessage-deflate
	pong    *buffers.Buffer // payload of the Pong that is owed; nil when none is
	ping    bool            // a Ping is owed
	marks   bool            // the client is told its places; see Places

	reportsPause bool     // the timer of reportPause is set
	closing      *Closing // nil until a Close frame is sent or received
	reading      ReadProgress
}

// An Upgrade is what a handshake with a client agreed on.
type Upgrade struct {
	Request                   // for the service
	Heartbeat  []byte         // by which the client asks whether we live; nil for none. See heartbeat
	Progress   bool           // see [WantsProgress]
	Mover      string         // the word of a client that can move; see [Mover]
	Extensions wsx.Extensions // of the vendor
	Arrival    Arrival

	LinkDeflate bool // the link of a resumable session may compress. Request.Deflate then says that its backend does
}

// Accept begins the conversation of a client whose handshake is complete.
func (w *Worker) Accept(t Transport, r *Route, u *Upgrade) *WebSocket {
	s := &WebSocket{t: t}
	t.SetHandler(s)
	w.Add(s, r, WebSockets)
	s.begin(u)
	return s
}

// Continue makes s, whose client has upgraded once more inside it, a conversation of r.
// The extensions agreed on outside hold on.
func (s *WebSocket) Continue(r *Route, u *Upgrade) {
	w := s.Worker()
	if x := s.extra; x != nil && x.ext != nil {
		u.Extensions.PingPong = u.Extensions.PingPong || x.ext.granted.PingPong
		u.Extensions.Idle = max(u.Extensions.Idle, x.ext.granted.Idle)
		x.ext = nil
	}
	w.reply.settle()
	outer := w.accessOf(s)
	w.Remove(s)
	w.Add(s, r, WebSockets)
	if outer != nil {
		w.setAccess(&s.Entry, *outer)
	}
	s.begin(u)
}

func (s *WebSocket) begin(u *Upgrade) {
	r := s.Route()
	s.Worker().Arrives(s, u)
	if u.Deflate {
		s.more().deflate = newCompression(&r.Options)
	}
	if u.Extensions.PingPong || u.Extensions.Idle > 0 {
		s.more().ext = &extension{granted: u.Extensions, lastWrite: s.Worker().Ticks()}
	}
	if u.Since != nil {
		s.more().marks = true
	}
	s.silence.heard(s.Worker())
	r.Tune(s.t)
	s.t = s.Throttled(s.t, s, Frames)
	s.SetProgress(u.Progress)
	s.recv = Discard{}
	if u.Heartbeat != nil {
		h := &heartbeat{Receiver: Discard{}, ws: s, text: u.Heartbeat}
		s.recv = h // announces what the service sends as it opens
		h.Receiver = r.Open(s, &u.Request)
	} else {
		s.recv = r.Open(s, &u.Request)
	}
	s.arm()
}

// Arrives notes how the client of c has come, and whether it can move.
func (w *Worker) Arrives(c Conversation, u *Upgrade) {
	e := c.entry()
	if e.Arrival = u.Arrival; u.Arrival != Direct {
		e.Tally.Balanced++
	}
	w.SetMover(c, u.Mover)
	w.SetOwners(c, u.Owners) // before the connection gets its throttle
}

// Kind implements [Channel], as the following methods do.
func (s *WebSocket) Kind() Kind                   { return KindWebSocket }
func (s *WebSocket) Connection() Transport        { return s.t }
func (s *WebSocket) Served() any                  { return s.recv.Pair() }
func (s *WebSocket) HasBacklog() bool             { return IsBehind(s.t) || s.Over() }
func (s *WebSocket) IsWaiting() bool              { return s.recv.IsWaiting() }
func (s *WebSocket) Evict()                       { s.Close(wsproto.CodeServiceRestart, "") }
func (s *WebSocket) Detach(wsproto.Code) bool     { return false }
func (s *WebSocket) Drain(code wsproto.Code) bool { return !s.AwaitsAnswer() && s.CloseWrite(code, "") }
func (s *WebSocket) Link() *WebSocket             { return s }

func (s *WebSocket) Describe(a *About) {
	a.Heard, a.Fenced = s.Worker().Loop.Now().Add(-s.silence.lasts(s.Worker())), s.Discards()
}

// more is s.extra, made when it is missing.
func (s *WebSocket) more() *extra {
	if s.extra == nil {
		s.extra = new(extra)
	}
	return s.extra
}

// maxHeld is the largest frame that is gathered until it is whole. Larger
// ones are passed on in chunks as they arrive.
const maxHeld = 64 << 10

const maxControl = 125 // RFC 6455 §5.5

// Data implements [Handler]: the decoder cuts p into frames, unmasked where they lie, and
// each goes to the service.
func (s *WebSocket) Data(p []byte) {
	if s.State == StateEnded || s.hasBegunClosing() && !s.readWhileClosing(len(p)) {
		return
	}
	w := s.Worker()
	if s.HasProgress() {
		s.reportUpload(len(p))
	}
	if !s.textPings() {
		s.silence.heard(w)
	}
	w.reply.begin(s, p)
	for at := 0; at < len(p) && s.State != StateEnded && !s.AwaitsAnswer(); {
		limits := s.limits()
		if len(p)-at >= largeMove {
			limits = s.keepingMask(limits)
		}
		if s.in == nil {
			s.borrowIncoming(w)
		}
		n, ok, err := s.in.dec.Next(p[at:], limits, &w.frame)
		at += n
		if err != nil {
			s.Fail(err)
			break
		}
		if !ok {
			break
		}
		w.reply.at(at, s.in.dec.HeaderBytes(), &w.frame)
		if !w.reply.joins(&w.frame) {
			w.reply.change(&w.frame)
		}
		w.reply.in++
		if s.frame(&w.frame); w.reply.inflated >= maxInflatedPerRead {
			s.postpone(p[at:])
			break
		}
	}
	s.returnIncoming(w)
	w.reply.done()
}

func (s *WebSocket) limits() *wsproto.Limits {
	switch x := s.extra; {
	case x == nil:
	case x.dialed != nil && x.dialed.deflates:
		return &deflatedLimits
	case x.dialed != nil:
		return &dialedLimits
	case x.deflate != nil:
		return &x.deflate.limits
	}
	return s.Tally.limits
}

// frame handles one frame or chunk from the decoder.
func (s *WebSocket) frame(f *wsproto.Frame) {
	if s.extra != nil && s.extra.ext != nil && f.Op != wsproto.OpPong { // which answers no Ping of ours
		s.silence.heard(s.Worker())
	}
	if f.Op.Control() {
		if s.gather(f, maxControl) {
			s.onControl(f)
			s.release()
		}
		return
	}
	if s.Discards() {
		s.Loses()
		return
	}
	if s.tooManyFragments() {
		s.Fail(errFragments)
		return
	}
	if s.gather(f, maxHeld) {
		s.deliver(f)
		s.release()
	}
}

func (s *WebSocket) deliver(f *wsproto.Frame) {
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

// gather reports whether f may be handled now: it is whole, or too large to wait
// for. Otherwise its bytes are kept until the rest arrives; f then becomes the
// whole frame, valid until release.
func (s *WebSocket) gather(f *wsproto.Frame, limit int64) bool {
	if f.Whole() || f.Len > limit {
		return true
	}
	s.in.held = appendChunk(s.in.held, f)
	if !f.End() {
		return false
	}
	f.Off, f.Data = 0, s.in.held.B
	s.Worker().reply.detach()
	return true
}

// Drained implements [Handler]. A peer that could not be pinged has proved that it is
// alive by reading.
func (s *WebSocket) Drained() {
	s.drains()
	s.rate.allowDelayed()
	if s.extra != nil && s.extra.ping {
		s.silence.heard(s.Worker())
		s.extra.ping = s.out.inFrame
	}
	if s.payControl(); s.textPings() && s.extra.ext.owedPong && s.State == StateOpen {
		s.extra.ext.pay(s)
	}
	if !s.isTold() {
		s.recv.Drained(s)
	}
}

// Closed implements [Handler].
func (s *WebSocket) Closed(err error) {
	s.lose(err)
	s.release()
	if x := s.extra; x != nil {
		x.settle()
		if x.deflate != nil {
			x.deflate.release()
			x.deflate.out.release()
			if x.deflate.job != nil {
				s.Worker().inflations.cancel(x.deflate.job)
			}
		}
	}
	s.Worker().Remove(s)
}

// ReadsToEnd has the transport deliver all that the peer has sent, even if writing to it fails.
func (s *WebSocket) ReadsToEnd() {}

// RemoteAddr implements [Channel].
func (s *WebSocket) RemoteAddr() netip.AddrPort { return s.t.RemoteAddr() }

// Pause implements [Channel].
func (s *WebSocket) Pause() {
	if s.silence&paused == 0 {
		s.Pauses()
	}
	if s.silence.pause(); s.hasBegunClosing() {
		s.extra.closing.clock.Paused()
	}
	s.reportPause()
	s.t.Pause()
}

// Resume implements [Channel].
func (s *WebSocket) Resume() {
	if s.silence&paused != 0 {
		s.rate.allowDelayed()
	}
	s.Resumes()
	s.silence.resume(s.Worker())
	s.t.Resume()
}

// Over implements [Channel].
func (s *WebSocket) Over() bool { return s.t.Over() && s.fills(s.t) }

// SetHighWater implements [Channel].
func (s *WebSocket) SetHighWater(n int) { s.t.SetHighWater(n) }

// Abort implements [Channel].
func (s *WebSocket) Abort() {
	s.Ends(ByServer)
	s.t.Abort()
}

// tooManyFragments reports whether the message under way is torn to pieces.
func (s *WebSocket) tooManyFragments() bool {
	n := s.in.dec.Fragments()
	return n > maxFragments && s.in.dec.Announced() < int64(n)*minFragment && !s.dials()
}
