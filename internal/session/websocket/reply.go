package websocket

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A reply collects the frames that a session sends while it handles one read,
// inside the read buffer itself: a server's frame header is at least four
// bytes shorter than the client's (it has no masking key), so a frame that is
// sent back fits where it came from.
//
//	read   [hdr|key|payload 1][hdr|key|payload 2]...
//	reply       [hdr|payload 1][hdr|payload 2]
//
// The first header moves up to its payload. Small payloads behind it move
// down, so that many answers leave in one write; a large one is not moved but
// starts a new write. There is one reply per worker.
type reply struct {
	ws         *Conn  // whose read is being handled; nil between reads
	buf        []byte // that read
	start, end int    // the collected bytes are buf[start:end]
	frame      *wsproto.Frame
	payload    int  // where frame.Data lies in buf
	header     int  // bytes of the frame's header directly before it
	inflated   int  // bytes that its compressed messages have inflated to
	endsTurn   bool // nothing follows the frame in this turn of the loop
	run
}

// A run is a number of frames alike that a WebSocket receives in one read, and sends
// back. They are counted together: most reads bring one message, or many of one size.
type run struct {
	session.Shape
	in, out uint64
}

// joins reports whether f is one more of the run. Of all frames in a read only the first
// can be the rest of one, which no other is like: see shapeOf.
func (r *run) joins(f *wsproto.Frame) bool {
	return f.Len == r.Size && len(f.Data) == r.Length && f.Op == r.Op
}

// change counts the run, and begins another one with f.
func (r *reply) change(f *wsproto.Frame) {
	if r.in > 0 {
		r.settle()
	}
	r.Shape, r.out = session.ShapeOf(f), 0
}

// settle counts the run.
func (r *reply) settle() {
	if r.in == 0 {
		return
	}
	e := &r.ws.Entry
	switch {
	case !r.Op.Control():
		e.CountIn(r.Shape, r.in)
		if r.out > 0 {
			e.CountOut(r.Shape, r.out)
		}
	case r.Size >= 0: // else it is the rest of one
		e.Tally.In.CountControl(r.Op, r.in)
	}
	r.in, r.out, r.Length = 0, 0, -1
}

func (r *reply) begin(s *Conn, p []byte) {
	r.ws, r.buf, r.start, r.end, r.frame = s, p, 0, 0, nil
}

// at says that f, which ends at buf[end], is handled next.
func (r *reply) at(end, header int, f *wsproto.Frame) {
	r.frame, r.payload, r.header = f, end-len(f.Data), header
}

// detach says that the frame at hand does not lie in the buffer any more.
func (r *reply) detach() { r.frame = nil }

// put takes f into the reply; false means that it is not the frame at hand
// or does not fit, and must be sent by copy.
func (r *reply) put(s *Conn, f *wsproto.Frame) bool {
	if r.ws != s || r.frame != f || len(f.Data) == 0 || &f.Data[0] != &r.buf[r.payload] {
		return false
	}
	head := 0
	if f.Off == 0 {
		if head = wsproto.HeaderLen(f.Len); head > r.header {
			return false
		}
	}
	if r.end > r.start && len(f.Data) >= session.LargePayload {
		r.flush()
	}
	at := r.payload
	if r.end > r.start {
		at = r.end + head
		copy(r.buf[at:], f.Data)
	} else {
		r.start = at - head
	}
	if head > 0 {
		wsproto.PutHeaderBefore(r.buf, at, f.Op, f.Fin, f.RSV1, f.Len)
	}
	r.end = at + len(f.Data)
	f.Data = r.buf[at:r.end]
	r.frame = nil
	r.out++
	return true
}

// pass writes p, the encoding of f, to t. The last frame that a turn has read need not wait in the queue for others.
func (r *reply) pass(t session.Transport, f *wsproto.Frame, p []byte) {
	if r.endsTurn && r.frame == f {
		r.endsTurn = false
		t.Send(p)
	} else {
		t.Write(p)
	}
}

// flush sends what is collected. Everything else a session writes goes after.
func (r *reply) flush() {
	if r.end > r.start {
		p := r.buf[r.start:r.end]
		r.start, r.end = 0, 0
		r.ws.t.Send(p)
	}
}

// done sends what is collected and lets go of the read.
func (r *reply) done() {
	r.flush()
	r.settle()
	r.ws, r.buf, r.frame, r.inflated, r.endsTurn = nil, nil, nil, 0, false
}
