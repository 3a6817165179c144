package websocket

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A compression is the permessage-deflate state of one client (RFC 7692). It holds no buffers between messages: only the
// client and its backend keep a context, and messages with context pass through unchanged.
type compression struct {
	limits  wsproto.Limits  // limits are the route's limits, with RSV1 allowed.
	message *buffers.Buffer // message buffers an incoming compressed message until it is complete.
	job     *inflation      // job decompresses long messages. It is nil until the first one arrives.
	op      wsproto.Opcode
	terms   wsproto.DeflateTerms // terms are the zero value unless the backend has set them.
	out     deflating
	passes  bool // The receiver accepts compressed messages as they are.
}

func newCompression(o *session.Options, terms wsproto.DeflateTerms) *compression {
	c := &compression{terms: terms}
	c.applyOptions(o)
	return c
}

// applyOptions applies a route's options. The gateway compresses nothing itself if that would disturb the backend's
// context, or need a larger window than the client has.
func (c *compression) applyOptions(o *session.Options) {
	c.limits, c.passes = o.Limits, false
	c.limits.RSV1 = true
	c.out.off = o.Plain || c.terms.ServerContext || c.terms.HasSmallWindow()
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

// mayPass reports whether messages may be delivered to the receiver of s still compressed. Messages with context
// always are, because the gateway cannot decompress them.
func (c *compression) mayPass(s *Conn) bool {
	return c.terms.ClientContext || c.passes && s.heartbeat() == nil
}

// decode validates a compressed message, and returns its content in a pooled buffer, which the caller must release
// even after an error. The buffer is nil if the message is forwarded compressed. Then only its size is checked, and the
// backend checks its UTF-8.
func (c *compression) decode(s *Conn, op wsproto.Opcode, deflated []byte, pause wsproto.Pause) (*buffers.Buffer, error) {
	if c.mayPass(s) {
		// mayPass is checked again, because the receiver may have changed while Measure yielded to the event loop.
		if err := wsproto.Measure(deflated, c.limits.MaxMessage, pause); err != nil || c.mayPass(s) {
			return nil, err
		}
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

// PassDeflated makes a client's connection deliver its messages still compressed if the backend connection has
// negotiated compression too. Backend connections need no such call, because they never decompress.
func PassDeflated(client, backend session.Channel) {
	n := Of(client)
	if n == nil || n.IsLink() || n.extra == nil || n.extra.deflate == nil {
		return
	}
	c := n.extra.deflate
	terms, deflates := DeflateTerms(backend)
	c.passes = deflates
	if terms.ServerContext { // A client that was accepted before its backend responded has no terms yet.
		c.terms.ServerContext, c.out.off = true, true
	}
}

// DeflateTerms reports whether a backend connection, which may be nil, has negotiated permessage-deflate. terms are its
// answer to [wsproto.Handshake].Offer, and otherwise the zero value.
func DeflateTerms(backend session.Channel) (terms wsproto.DeflateTerms, deflates bool) {
	s := Of(backend)
	if s == nil || !s.isBackend() {
		return terms, false
	}
	return s.extra.dialed.terms, s.extra.dialed.deflates
}

// evictIfUnreadable closes a client that compresses with context if its proxy has been replaced by another type of
// service, for which its messages would have to be decompressed.
func evictIfUnreadable(s *Conn) {
	if x := s.extra; x != nil && x.deflate != nil && x.deflate.terms.ClientContext && s.recv.Pair() == nil && !s.Discards() {
		s.Evict()
	}
}

func (c *compression) release() {
	buffers.Put(c.message)
	c.message = nil
}
