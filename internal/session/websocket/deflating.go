package websocket

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A deflating compresses what a session sends. A message that comes in chunks or
// fragments leaves in parts, each compressed by itself: what has left is not
// needed for the next. So no more than a part is held, and nothing between messages.
type deflating struct {
	off     bool            // see compression.applyOptions
	begun   bool            // the message under way is compressed, as far as it has left
	inFrame bool            // the service has sent a part of a frame of that message, and not its end
	part    *buffers.Buffer // beginning of its next part; nil for none
}

const (
	minDeflate = 64       // bytes of a frame below which compressing gains nothing
	maxPart    = 64 << 10 // from which on a part does not wait for the end of its frame
)

// send compresses the message that f belongs to, if its first frame becomes smaller by that. One
// that is compressed already goes out as it is.
func (d *deflating) send(s *Conn, f *wsproto.Frame) {
	if f.Start() && f.Op != wsproto.OpContinuation {
		d.begun = !d.off && f.Len >= minDeflate && !f.RSV1
	}
	if !d.begun {
		s.writeFrame(f)
		return
	}
	holdsClose := d.inFrame && s.out.inFrame
	if holdsClose {
		s.out.inFrame = false // each part is a frame of its own
	}
	d.add(s, f)
	d.inFrame = d.begun && !f.End()
	if holdsClose {
		holdClose(s)
	}
}

// add appends f to the next part, and sends that if it is full or ends a frame.
func (d *deflating) add(s *Conn, f *wsproto.Frame) {
	p := f.Data
	if d.part != nil || !f.End() && len(p) < maxPart {
		d.part = buffers.Append(d.part, p)
		if p = d.part.B; !f.End() && len(p) < maxPart {
			return
		}
	}
	d.leave(s, f, p)
	d.release()
}

// leave sends the part p, which ends where f does.
func (d *deflating) leave(s *Conn, f *wsproto.Frame, p []byte) {
	out := deflateBuffer(p)
	defer buffers.Put(out)
	first, deflate := !s.out.inMessage, wsproto.DeflatePart
	if f.Last() {
		deflate = wsproto.Deflate
	}
	if out.B = deflate(out.B[:0], p); first && len(out.B) >= len(p) {
		d.begun = false
		s.writeFrame(&wsproto.Frame{Op: f.Op, Fin: f.Fin, Len: f.Len, Data: p})
		return
	}
	op := f.Op
	if !first {
		op = wsproto.OpContinuation
	}
	s.writeFrame(&wsproto.Frame{Op: op, Fin: f.Last(), RSV1: first, Len: int64(len(out.B)), Data: out.B})
}

// isDeflatingFrame reports whether a frame of the service is under way although the connection is between two frames.
func isDeflatingFrame(s *Conn) bool {
	return s.extra != nil && s.extra.deflate != nil && s.extra.deflate.out.inFrame
}

// holdClose makes our Close frame wait for the end of such a frame, as it does for one that is not compressed.
func holdClose(s *Conn) {
	if s.State == session.StateOpen && isDeflatingFrame(s) {
		s.out.inFrame = true
	}
}

func (d *deflating) release() {
	if d.part != nil {
		buffers.Put(d.part)
		d.part = nil
	}
}

// deflateBuffer returns a buffer with room for p compressed. Random bytes grow a little by that.
func deflateBuffer(p []byte) *buffers.Buffer { return buffers.Get(len(p) + len(p)/256 + 64) }

// appendDeflated appends m as one frame, compressed if that makes it smaller.
func appendDeflated(dst []byte, m *session.SharedMessage) []byte {
	p, smaller := m.Payload, false
	if len(p) >= minDeflate {
		out := deflateBuffer(p)
		defer buffers.Put(out)
		if out.B = wsproto.Deflate(out.B[:0], p); len(out.B) < len(p) {
			p, smaller = out.B, true
		}
	}
	return append(wsproto.AppendHeader(dst, m.Op, true, smaller, int64(len(p))), p...)
}
