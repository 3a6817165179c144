package websocket

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A compression is the permessage-deflate state of one session (RFC 7692). There is no context takeover, so it holds no
// buffers between messages.
type compression struct {
	limits  wsproto.Limits  // limits are the route's limits, with RSV1 allowed.
	message *buffers.Buffer // message buffers an incoming compressed message until it is complete.
	job     *inflation      // job decompresses long messages. It is nil until the first one arrives.
	op      wsproto.Opcode
	out     deflating
	passes  bool // The receiver accepts compressed messages as they are.
}

func newCompression(o *session.Options) *compression {
	c := &compression{limits: o.Limits, out: deflating{off: o.Plain}}
	c.limits.RSV1 = true
	return c
}

// receive collects the frames of a compressed message, and delivers it whole: decompressed, unless the receiver
// accepts it as it is. Uncompressed frames are delivered at once. Decompression stops at the limit on the message
// size.
func (c *compression) receive(s *Conn, f *wsproto.Frame) {
	if c.message == nil && !f.RSV1 {
		s.recv.Frame(s, f)
		return
	}
	if c.message == nil && f.Last() && len(f.Data) <= wsproto.PaceBytes {
		c.inflateNow(s, f, f.Op, f.Data)
		return
	}
	if c.message == nil {
		c.op = f.Op
	}
	c.message = session.AppendChunk(c.message, f)
	switch {
	case !f.Last():
	case len(c.message.B) > wsproto.PaceBytes:
		s.inflateLater(c.op, c.message)
		c.message = nil
	default:
		c.inflateNow(s, f, c.op, c.message.B)
		c.release()
	}
}

// inflateNow decodes and delivers a short message during the read that has completed it.
func (c *compression) inflateNow(s *Conn, f *wsproto.Frame, op wsproto.Opcode, deflated []byte) {
	content, err := c.decode(s, op, deflated, nil)
	c.deliver(s, f, op, deflated, content, err)
	if content != nil {
		s.loop().reply.inflated += len(content.B)
		buffers.Put(content)
	}
}

// mayPass reports whether messages may be delivered to the receiver of s still compressed.
func (c *compression) mayPass(s *Conn) bool {
	return c.passes && s.heartbeat() == nil
}

// decode validates a compressed message, and returns its content in a pooled buffer, which the caller must release
// even after an error. The buffer is nil if the message can be forwarded without being decompressed.
func (c *compression) decode(s *Conn, op wsproto.Opcode, deflated []byte, pause wsproto.Pause) (*buffers.Buffer, error) {
	if c.mayPass(s) && c.isKnownValid(op, deflated, pause) && c.mayPass(s) {
		// mayPass is checked twice, because the receiver may have changed while isKnownValid yielded to the event loop.
		return nil, nil
	}
	out, err := c.inflate(deflated, pause)
	if err == nil && op == wsproto.OpText && !c.limits.NoUTF8 && !wsproto.ValidText(out.B) {
		err = &wsproto.CloseError{Code: wsproto.CodeInvalidPayload}
	}
	return out, err
}

// deliver passes a message to the receiver, using f as scratch space. content and err are the results of decode. After
// an error it fails the connection instead.
func (c *compression) deliver(s *Conn, f *wsproto.Frame, op wsproto.Opcode, deflated []byte, content *buffers.Buffer, err error) {
	if err != nil {
		s.Fail(err)
		return
	}
	data, passes := deflated, c.mayPass(s)
	if !passes {
		data = content.B
	}
	*f = wsproto.Frame{Op: op, Fin: true, RSV1: passes, Len: int64(len(data)), Data: data}
	s.recv.Frame(s, f)
}

// inflate decompresses a message into a pooled buffer, which the caller must release even after an error.
func (c *compression) inflate(deflated []byte, pause wsproto.Pause) (*buffers.Buffer, error) {
	const typicalRatio = 3
	size := typicalRatio * len(deflated)
	if limit := c.limits.MaxMessage; limit > 0 {
		size = int(min(int64(size), limit))
	}
	out := buffers.Get(size)
	content, err := wsproto.InflateGrowing(out.B, deflated, c.limits.MaxMessage, func(content []byte, n int) []byte {
		out.B = content
		return buffers.Grow(out, n).B
	}, pause)
	if err == nil {
		out.B = content
	}
	return out, err
}

// isKnownValid reports whether a compressed message is certain to pass the size and UTF-8 checks, without decompressing
// it into memory.
func (c *compression) isKnownValid(op wsproto.Opcode, deflated []byte, pause wsproto.Pause) bool {
	ascii, ok := wsproto.MeasurePaced(deflated, c.limits.MaxMessage, pause)
	passesUTF8Check := ascii || op != wsproto.OpText || c.limits.NoUTF8
	return ok && passesUTF8Check
}

// PassDeflated makes a client's connection deliver its messages still compressed if the backend connection has
// negotiated compression too. Backend connections need no such call, because they never decompress.
func PassDeflated(client, backend session.Channel) {
	if n := Of(client); n != nil && !n.IsLink() && n.extra != nil && n.extra.deflate != nil {
		n.extra.deflate.passes = Deflates(backend)
	}
}

// Deflates reports whether a backend connection, which may be nil, has negotiated permessage-deflate.
func Deflates(backend session.Channel) bool {
	s := Of(backend)
	return s != nil && s.isBackend() && s.extra.dialed.deflates
}

func (c *compression) release() {
	buffers.Put(c.message)
	c.message = nil
}
