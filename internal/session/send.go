package session

import (
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// SendFrame implements [Channel]. The frame at hand goes back inside the read
// buffer when it can; its Data then moves with it and stays readable.
func (s *WebSocket) SendFrame(f *wsproto.Frame) {
	if s.HasProgress() {
		s.announceFrame(f)
	}
	x := s.extra
	switch {
	case s.State != StateOpen:
		s.Loses()
		return
	case x == nil:
		s.sendFrame(f)
		return
	case x.dialed != nil:
		s.sendMasked(f, false)
	case s.textPings():
		x.ext.send(s, f)
	case x.deflate != nil:
		x.deflate.out.send(s, f)
	default:
		s.sendFrame(f)
	}
	s.afterFrame()
}

// Forward is SendFrame for a frame that the caller has received and does not need any more: f.Data may be overwritten.
func Forward(to Dialed, f *wsproto.Frame) {
	s := to.Link()
	if s == nil || s.State != StateOpen || !s.dials() {
		unmask(f)
		to.SendFrame(f)
		return
	}
	s.sendMasked(f, true)
	s.afterFrame()
}

// afterFrame sends the control frames that have waited for the end of a data frame. s has an extra.
func (s *WebSocket) afterFrame() {
	if s.payControl(); s.extra.closing != nil {
		s.advanceClosing()
	}
}

// sendMasked sends the data frame f to a backend. It masks a copy of the payload unless it may overwrite that.
func (s *WebSocket) sendMasked(f *wsproto.Frame, overwrite bool) {
	if !s.follow(f) {
		return
	}
	s.Sent(f)
	w, d, payload := s.Worker(), s.extra.dialed, f.Data
	w.Out = w.Out[:0]
	if f.Off == 0 {
		d.mask = w.Mask()
		w.Out = wsproto.AppendMaskedHeader(w.Out, f.Op, f.Fin, f.RSV1, f.Len, d.mask)
	}
	if head := len(w.Out); len(payload) <= smallWrite {
		w.Out = append(w.Out, payload...)
		wsproto.Mask(w.Out[head:], xor(d.mask, f.Mask), f.Off)
		s.t.Write(w.Out)
		return
	}
	if !overwrite {
		b := buffers.Clone(payload)
		defer buffers.Put(b)
		payload = b.B
	}
	wsproto.Mask(payload, xor(d.mask, f.Mask), f.Off)
	s.t.Write(w.Out)
	w.writePayload(s.t, payload)
}

// writePayload writes p, which is not copied if it is large and no other frame of the current read can share its system call.
func (w *Worker) writePayload(t Transport, p []byte) {
	if len(p) >= largeMove && !w.reply.more {
		t.Send(p)
	} else {
		t.Write(p)
	}
}

func (s *WebSocket) sendFrame(f *wsproto.Frame) {
	if s.follow(f) && !s.Worker().reply.put(s, f) {
		s.Sent(f)
		s.queueFrame(f)
	}
}

// writeFrame queues a copy of the data frame f.
func (s *WebSocket) writeFrame(f *wsproto.Frame) {
	if s.State == StateOpen && s.follow(f) {
		s.Sent(f)
		s.queueFrame(f)
	}
}

// smallWrite is the payload below which another copy costs less than another write.
const smallWrite = 512

func (s *WebSocket) queueFrame(f *wsproto.Frame) {
	if f.Off == 0 {
		w := s.Worker()
		w.Out = wsproto.AppendHeader(w.Out[:0], f.Op, f.Fin, f.RSV1, f.Len)
		if len(f.Data) <= smallWrite {
			w.Out = append(w.Out, f.Data...)
			s.write(w.Out)
			return
		}
		s.write(w.Out)
	}
	if len(f.Data) > 0 {
		s.sent()
		s.Worker().writePayload(s.t, f.Data)
	}
}

// SendShared implements [Channel].
func (s *WebSocket) SendShared(m *Shared) {
	switch {
	case s.State != StateOpen:
	case s.dials() || s.textPings():
		for i := range m.Messages {
			p := m.Messages[i].Payload
			s.SendFrame(&wsproto.Frame{Op: m.Messages[i].Op, Fin: true, Len: int64(len(p)), Data: p})
		}
	case s.out.inFrame:
		s.garbled()
	default:
		s.sent()
		s.SentShared(m)
		frames := m.frames
		if s.extra != nil {
			frames = m.framed(s.extra)
		}
		if len(frames) >= longMessage && s.HasProgress() {
			frames = s.announceBurst(m, frames)
		}
		s.payControl()
		m.Send(s.t, frames)
	}
}

// framed is the burst as a client with x gets it.
func (m *Shared) framed(x *extra) []byte {
	deflates, marks := x.deflate != nil && !x.deflate.out.off, x.marks && m.Positions != nil
	switch {
	case deflates && marks:
		return m.As(framings+2, func(dst []byte, m *Shared) []byte { return appendMarked(dst, m.Positions, m.deflated()) })
	case deflates:
		return m.deflated()
	case marks:
		return m.As(framings+1, func(dst []byte, m *Shared) []byte { return appendMarked(dst, m.Positions, m.frames) })
	}
	return m.frames
}

// deflated is the burst with compressed messages.
func (m *Shared) deflated() []byte {
	return m.As(framings, func(dst []byte, m *Shared) []byte {
		for i := range m.Messages {
			dst = appendDeflated(dst, &m.Messages[i])
		}
		return dst
	})
}

// write queues a copy of p behind all that was sent before.
func (s *WebSocket) write(p []byte) {
	s.sent()
	s.t.Write(p)
}

// sent keeps the order between the reply and what is written past it, and
// notes that the client hears from us.
func (s *WebSocket) sent() {
	if r := &s.Worker().reply; r.ws == s {
		r.flush()
	}
	if s.extra != nil && s.extra.ext != nil {
		s.extra.ext.lastWrite = s.Worker().Ticks()
	}
}

// An outgoing says where the data frames that a WebSocket sends have got to. The
// zero value is between messages.
type outgoing struct {
	inFrame   bool // the header of a frame is out and its payload is not
	inMessage bool // the beginning of a message is out and its end is not
}

// follow takes note that f is sent next, so that nothing comes between the header
// of a frame and its last byte (RFC 6455 §5.4). A service that begins a frame inside
// another loses the connection: the client could not read on.
func (s *WebSocket) follow(f *wsproto.Frame) bool {
	o := &s.out
	switch {
	case f.Off == 0 && o.inFrame, f.Off > 0 && !o.inFrame && len(f.Data) > 0:
		s.garbled()
		return false
	case f.Off == 0 || o.inFrame:
		o.inFrame, o.inMessage = !f.End(), !f.Last()
	}
	return true
}

func (s *WebSocket) garbled() {
	s.State = StateEnded
	s.t.Abort()
}

// SendFrames queues a copy of p, which are whole frames of a server.
func (s *WebSocket) SendFrames(p []byte) {
	if s.State == StateOpen {
		s.write(p)
	}
}
