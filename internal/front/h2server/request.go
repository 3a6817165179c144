package h2server

import (
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

const (
	// connWindow is the connection's receive window: the body bytes that a client may have in flight on all streams.
	connWindow = 1 << 20
	// maxStreamWindow is the size to which a stream's receive window grows if its handler keeps up.
	maxStreamWindow = 512 << 10
	// maxGrowth is the total number of bytes by which a connection's stream windows may exceed their initial size.
	maxGrowth = 2 << 20
)

func (c *Conn) headers(h http2.Header, p []byte) error {
	if h.Stream%2 == 0 {
		return http2.Error{Code: http2.ProtocolError, Text: "a request on a stream that is not the client's"}
	}
	p, err := h.Content(p)
	if err != nil {
		return err
	}
	if h.Has(http2.EndHeaders) {
		return c.onHeaderBlock(h, p)
	}
	c.heading, c.block = h, append(c.block[:0], p...)
	return nil
}

func (c *Conn) continuation(h http2.Header, p []byte) error {
	if c.heading.Stream == 0 {
		return http2.Error{Code: http2.ProtocolError, Text: "a continuation of nothing"}
	}
	if c.block = append(c.block, p...); len(c.block) > 2*c.options.MaxHeadBytes {
		return http2.Error{Code: http2.EnhanceYourCalm, Text: "a header block without end"}
	}
	if h.Has(http2.EndHeaders) {
		first, block := c.heading, c.block
		c.heading, c.block = http2.Header{}, nil
		return c.onHeaderBlock(first, block)
	}
	return c.strained(1)
}

// onHeaderBlock handles a complete header block, which either starts a request or holds its trailers. The block must be
// decoded even if the stream is refused, because it updates the HPACK table.
func (c *Conn) onHeaderBlock(h http2.Header, block []byte) error {
	if len(c.streams) >= 2*maxStreams {
		c.notifyStreams() // releases the streams that have ended during this read
	}
	r, s := &c.w.request, c.stream(h.Stream)
	r.Begin(c.options.MaxHeadBytes)
	if s != nil {
		r.BeginTrailers(c.options.MaxHeadBytes)
	}
	err := c.fields.Decode(r, block)
	c.w.work += requestWork + r.Work()
	switch {
	case err != nil:
		return err
	case s != nil:
		return s.receiveTrailers(h, r)
	case h.Stream <= c.last && r.HasPseudo(): // RFC 9113 §5.1.1
		return http2.Error{Code: http2.ProtocolError, Text: "a request whose stream ID is not above the earlier ones"}
	case h.Stream <= c.last && c.discard(h):
		return nil
	case h.Stream <= c.lastReset: // trailers that the client sent before it saw our RST_STREAM
		return c.strained(1)
	case h.Stream <= c.last:
		return c.refuse(h.Stream, http2.StreamClosed)
	}
	c.last = h.Stream
	if c.parting == gone || c.active >= maxStreams || len(c.streams) >= 2*maxStreams {
		return c.refuse(h.Stream, http2.RefusedStream)
	}
	if c.queued > maxQueued {
		c.report(errQueueFull)
		return c.refuse(h.Stream, http2.RefusedStream)
	}
	if err = r.End(h.Has(http2.EndStream)); err != nil {
		c.report(err)
		return c.refuse(h.Stream, http2.ProtocolError)
	}
	c.open(h, r)
	return nil
}

// refuse resets a stream that is not open.
func (c *Conn) refuse(stream uint32, code http2.Code) error {
	c.sendReset(stream, code)
	return c.strained(1)
}

func (c *Conn) open(h http2.Header, r *http2.Request) {
	s := &Stream{
		c: c, id: h.Stream, isHead: r.IsHead, isGRPC: c.options.GRPC && isGRPCRequest(r.Text), bodyLeft: r.Length,
		sendWindow: c.first, recvWindow: http2.FirstWindow, recvWindowSize: http2.FirstWindow,
	}
	if h.Has(http2.EndStream) {
		s.request = requestComplete
	}
	s.lacksPort = s.isGRPC && r.LacksPort()
	c.streams = append(c.streams, s)
	c.active++
	c.idle = time.Time{}
	c.speaks()
	c.strain = max(c.strain-framesPerRequest, 0)
	if c.deferred > 0 || !c.pacer.take(c.w.loop.RunTime()) {
		c.deferRequest(s, r.Text)
	} else {
		s.start(r.Text)
	}
}

// start creates the stream's handler and passes it the request head. If there is no handler, it refuses the stream.
func (s *Stream) start(head []byte) {
	if s.h = s.c.options.Open(s); s.h == nil {
		s.reset(http2.RefusedStream)
	} else if s.isOpen() {
		s.h.Data(head)
	}
}

// onData handles a DATA frame.
func (c *Conn) onData(h http2.Header, frame []byte) error {
	p, err := h.Content(frame[http2.HeaderLen:])
	if err != nil {
		return err
	}
	if c.room -= h.Length; c.room < 0 {
		return http2.Error{Code: http2.FlowControlError, Text: "more content than the window allows"}
	}
	c.spent += h.Length
	if len(p) == 0 && !h.Has(http2.EndStream) {
		err = c.strained(1)
	}
	switch s := c.stream(h.Stream); {
	case s != nil:
		s.receiveData(h, frame, p)
	case h.Stream > c.last, h.Stream%2 == 0:
		return http2.Error{Code: http2.ProtocolError, Text: "content for a stream that was never open"}
	case c.discard(h):
	case h.Stream > c.lastReset:
		err = c.refuse(h.Stream, http2.StreamClosed)
	case len(p) == 0 && h.Has(http2.EndStream):
		err = c.strained(1)
	}
	c.reopenWindow()
	return err
}

// reopenWindow reopens the connection's receive window once half of it is used.
func (c *Conn) reopenWindow() {
	if c.spent >= connWindow/2 && !c.ended {
		c.wrote(http2.AppendWord(c.buffer(), http2.WindowUpdate, 0, uint32(c.spent)))
		c.room, c.spent = c.room+c.spent, 0
	}
}

// receiveData handles a DATA frame of this stream. p is the payload without padding.
func (s *Stream) receiveData(h http2.Header, frame, p []byte) {
	s.recvWindow -= h.Length
	end, isSized := h.Has(http2.EndStream), s.bodyLeft >= 0
	switch {
	case s.request == requestComplete:
		s.reset(http2.StreamClosed)
		return
	case s.recvWindow < 0:
		s.reset(http2.FlowControlError)
		return
	case isSized && (int64(len(p)) > s.bodyLeft || end && int64(len(p)) < s.bodyLeft):
		s.reset(http2.ProtocolError)
		return
	case end:
		s.request = requestComplete
	}
	switch {
	case isSized:
		s.bodyLeft -= int64(len(p))
		s.deliver(p, h.Length)
	case len(p) > 0:
		s.deliver(s.chunk(h, frame, p), h.Length)
	default:
		s.consume(h.Length)
	}
	if end && !isSized {
		s.lastChunk("\r\n")
	}
}

// chunk returns p framed as an HTTP/1.1 chunk, without copying p: the chunk-size line, preceded by the CRLF that ends
// the previous chunk, overwrites the frame header.
func (s *Stream) chunk(h http2.Header, frame, p []byte) []byte {
	var space [http2.HeaderLen]byte
	line := space[:0]
	if s.chunks > 0 {
		line = append(line, "\r\n"...)
	}
	s.chunks++
	line = append(strconv.AppendUint(line, uint64(len(p)), 16), "\r\n"...)
	start := http2.HeaderLen
	if h.Has(http2.Padded) {
		start++
	}
	copy(frame[start-len(line):], line)
	return frame[start-len(line) : start+len(p)]
}

// lastChunk ends a chunked request body. trailers holds the trailer lines and the final empty line.
func (s *Stream) lastChunk(trailers string) {
	text := s.c.w.text[:0]
	if s.chunks > 0 {
		text = append(text, "\r\n"...)
	}
	s.c.w.text = append(append(text, "0\r\n"...), trailers...)
	s.deliver(s.c.w.text, 0)
}

// receiveTrailers handles the trailers of a request.
func (s *Stream) receiveTrailers(h http2.Header, r *http2.Request) error {
	err := r.EndTrailers()
	switch {
	case s.request == requestComplete:
		s.reset(http2.StreamClosed)
	case err != nil, !h.Has(http2.EndStream), s.bodyLeft > 0:
		s.reset(http2.ProtocolError)
	case s.bodyLeft < 0:
		s.request = requestComplete
		s.lastChunk(string(r.Text))
	default: // an HTTP/1.1 body with a Content-Length cannot carry trailers
		s.request = requestComplete
	}
	return nil
}

// smallData is the payload size below which DATA frames are batched, because copying one is cheaper than calling the
// handler.
const smallData = 1 << 10

// deliver passes part of the request body to the handler, or buffers a copy while the handler is paused. cost is the
// number of receive-window bytes that p used. Of the small parts in one read, all but the first are delivered together
// at the end of the read.
func (s *Stream) deliver(p []byte, cost int) {
	if !s.isOpen() {
		return
	}
	isSmall := len(p) < smallData && s.request == requestOpen
	if s.state == streamPaused || len(s.held) > 0 || isSmall && s.isTouched {
		s.held = append(s.held, p...)
		s.heldCost += cost
		return
	}
	if isSmall {
		s.c.touch(s)
	}
	s.handleBody(p, cost)
}

func (s *Stream) handleBody(p []byte, cost int) {
	if len(p) > 0 {
		s.isInBody = true
		s.h.Data(p)
		s.isInBody = false
	}
	s.consume(cost)
}

// maxReusedHeld is the largest held buffer, in bytes, that a gRPC stream reuses for its next messages.
const maxReusedHeld = 8 << 10

// deliverHeld passes the buffered part of the request body to the handler, unless the handler is still paused.
func (s *Stream) deliverHeld() {
	if s.state == streamPaused || s.hasEnded() {
		return
	}
	p, cost := s.held, s.heldCost
	s.held, s.heldCost = nil, 0
	s.handleBody(p, cost)
	if s.isGRPC && s.request == requestOpen && !s.hasEnded() && cap(p) <= maxReusedHeld {
		s.held = p[:0]
	}
}

// consume records that the handler has consumed cost bytes of the receive window. Once half of the window is consumed,
// it reopens and enlarges the window, unless the handler is paused.
func (s *Stream) consume(cost int) {
	if s.consumed += cost; s.request == requestComplete || s.state == streamPaused || s.hasEnded() || s.consumed < s.recvWindowSize/2 {
		return
	}
	growth := min(s.recvWindowSize, maxStreamWindow-s.recvWindowSize, maxGrowth-s.c.growth)
	s.consumed += growth
	s.recvWindowSize += growth
	s.c.growth += growth
	s.c.wrote(http2.AppendWord(s.c.buffer(), http2.WindowUpdate, s.id, uint32(s.consumed)))
	s.recvWindow, s.consumed = s.recvWindow+s.consumed, 0
}
