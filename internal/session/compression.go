package session

import (
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A compression is permessage-deflate on one session (RFC 7692), without
// context takeover: between messages it holds nothing.
type compression struct {
	limits  wsproto.Limits  // the route's, with RSV1 allowed
	message *buffers.Buffer // a compressed message that is not complete
	op      wsproto.Opcode
	out     deflating
	passes  bool // the receiver takes compressed messages
}

func newCompression(o *Options) *compression {
	c := &compression{limits: o.Limits, out: deflating{off: o.Plain}}
	c.limits.RSV1 = true
	return c
}

// receive gathers a compressed message and delivers what is in it, whole, or passes the message on as it is.
// Others pass as they come. It stops inflating at the message limit.
func (c *compression) receive(s *WebSocket, f *wsproto.Frame) {
	if c.message == nil && !f.RSV1 {
		s.recv.Frame(s, f)
		return
	}
	op, deflated := f.Op, f.Data
	if c.message != nil || !f.Last() {
		if c.message == nil {
			c.op = f.Op
		}
		c.message = appendChunk(c.message, f)
		if !f.Last() {
			return
		}
		op, deflated = c.op, c.message.B
		defer c.release()
	}
	_, reads := s.recv.(*heartbeat)
	passes := c.passes && !reads
	if passes && c.harmless(op, deflated) {
		*f = wsproto.Frame{Op: op, Fin: true, RSV1: true, Len: int64(len(deflated)), Data: deflated}
		s.recv.Frame(s, f)
		return
	}
	out, err := c.inflate(deflated)
	defer buffers.Put(out)
	if err == nil && op == wsproto.OpText && !c.limits.NoUTF8 && !wsproto.ValidText(out.B) {
		err = &wsproto.CloseError{Code: wsproto.CodeInvalidPayload}
	}
	if err != nil {
		s.Fail(err)
		return
	}
	data := out.B
	if passes {
		data = deflated
	}
	*f = wsproto.Frame{Op: op, Fin: true, RSV1: passes, Len: int64(len(data)), Data: data}
	s.recv.Frame(s, f)
}

// inflate returns the content of a message in a buffer, which the caller gives back even after an error.
func (c *compression) inflate(deflated []byte) (*buffers.Buffer, error) {
	out := buffers.Get(3 * len(deflated)) // the usual ratio
	content, err := wsproto.InflateGrowing(out.B, deflated, c.limits.MaxMessage, func(content []byte, n int) []byte {
		out.B = content
		return buffers.Grow(out, n).B
	})
	if err == nil {
		out.B = content
	}
	return out, err
}

// harmless reports whether a compressed message may pass, as far as that can be told without inflating it.
func (c *compression) harmless(op wsproto.Opcode, deflated []byte) bool {
	ascii, ok := wsproto.Measure(deflated, c.limits.MaxMessage)
	return ok && (ascii || op != wsproto.OpText || c.limits.NoUTF8)
}

// PassDeflated has a client's compressed messages delivered as they are if far, a connection to a back end,
// takes such. Messages that far delivers may go to the client in any case.
func PassDeflated(near, far Channel) {
	n, ok := near.(*WebSocket)
	if !ok || n.extra == nil || n.extra.deflate == nil {
		return
	}
	f, ok := far.(*WebSocket)
	n.extra.deflate.passes = ok && f.dials() && f.extra.dialed.deflates
}

func (c *compression) release() {
	if c.message != nil {
		buffers.Put(c.message)
		c.message = nil
	}
}
