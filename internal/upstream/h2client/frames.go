package h2client

import (
	"encoding/binary"
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// ErrNotHTTP2 ends a connection whose server does not begin with a SETTINGS frame.
var ErrNotHTTP2 = errors.New("it does not speak HTTP/2")

var (
	errFrameSize error = http2.Error{Code: http2.FrameSizeError, Text: "a frame of the wrong length"}
	errWindow    error = http2.Error{Code: http2.FlowControlError, Text: "a window out of its range"}
)

func protocolError(text string) error { return http2.Error{Code: http2.ProtocolError, Text: text} }

// read handles the frames in p, and keeps the beginning of the last one if that is incomplete. It calls no handler.
func (c *Conn) read(p []byte) error {
	for len(p) > 0 {
		frame := p
		if c.partial != nil {
			n := min(frameLen(c.partial.B)-len(c.partial.B), len(p))
			c.partial, p = buffers.Append(c.partial, p[:n]), p[n:]
			frame = c.partial.B
		}
		n := frameLen(frame)
		switch {
		case len(frame) >= http2.HeaderLen && !c.hasSettings && http2.ParseHeader(frame).Type != http2.Settings:
			return ErrNotHTTP2
		case n > http2.HeaderLen+http2.MinFrame:
			return errFrameSize
		case len(frame) < n && c.partial != nil:
			continue
		case len(frame) < n:
			c.partial = buffers.Append(buffers.Get(n), p)
			return nil
		case c.partial == nil:
			p = p[n:]
		}
		err := c.onFrame(http2.ParseHeader(frame), frame[http2.HeaderLen:n])
		buffers.Put(c.partial)
		if c.partial = nil; err != nil {
			return err
		}
	}
	return nil
}

// frameLen returns the length of the frame at the front of p, or the length of a frame header if p is shorter than one.
func frameLen(p []byte) int {
	if len(p) < http2.HeaderLen {
		return http2.HeaderLen
	}
	return http2.HeaderLen + http2.ParseHeader(p).Length
}

func (c *Conn) onFrame(h http2.Header, p []byte) error {
	if err := c.checkStream(h); err != nil {
		return err
	}
	switch h.Type {
	case http2.Data:
		return c.onData(h, p)
	case http2.Headers, http2.Continuation:
		return c.onHeaders(h, p)
	case http2.ResetStream:
		return c.onReset(h, p)
	case http2.WindowUpdate:
		return c.onWindowUpdate(h, p)
	case http2.Settings:
		return c.onSettings(h, p)
	case http2.Ping:
		return c.onPing(h, p)
	case http2.GoAway:
		return c.onGoAway(p)
	case http2.PushPromise:
		return protocolError("a push, which we have disabled")
	}
	return nil
}

// checkStream returns an error unless a frame of h's type is allowed on h's stream in the current state.
func (c *Conn) checkStream(h http2.Header) error {
	isForConn := h.Type == http2.Settings || h.Type == http2.Ping || h.Type == http2.GoAway
	switch {
	case (c.partialHeaders.Stream != 0) != (h.Type == http2.Continuation), c.partialHeaders.Stream != 0 && h.Stream != c.partialHeaders.Stream:
		return protocolError("a header block is interrupted")
	case h.Type > http2.Continuation, h.Type == http2.Priority, h.Type == http2.WindowUpdate && h.Stream == 0:
	case isForConn != (h.Stream == 0):
		return protocolError("a frame for the wrong stream")
	case !isForConn && (h.Stream%2 == 0 || h.Stream >= c.nextID):
		return protocolError("a frame for a stream that was never open")
	}
	return nil
}

func (c *Conn) onHeaders(h http2.Header, p []byte) (err error) {
	if h.Type == http2.Headers {
		if p, err = h.Content(p); err != nil {
			return err
		}
		if h.Has(http2.EndHeaders) {
			return c.onHeaderBlock(h, p)
		}
		c.partialHeaders = h
	}
	if c.block = append(c.block, p...); len(c.block) > 2*maxHead {
		return http2.Error{Code: http2.EnhanceYourCalm, Text: "a header block without end"}
	}
	if !h.Has(http2.EndHeaders) {
		return nil
	}
	first, block := c.partialHeaders, c.block
	c.partialHeaders, c.block = http2.Header{}, nil
	return c.onHeaderBlock(first, block)
}

func (c *Conn) onReset(h http2.Header, p []byte) error {
	if len(p) != 4 {
		return errFrameSize
	}
	if h.Stream == c.call.id {
		c.call.reset(http2.Code(binary.BigEndian.Uint32(p)))
	}
	return nil
}

// reset records that the server has reset the stream. REFUSED_STREAM after a response head counts as INTERNAL_ERROR,
// since the server has evidently processed the request.
func (k *call) reset(code http2.Code) {
	if code == http2.RefusedStream && (k.hasHead || k.interim > 0) {
		code = http2.InternalError
	}
	if !k.isReset {
		k.isReset, k.code = true, code
		k.queue.Reset()
	}
}

func (c *Conn) onWindowUpdate(h http2.Header, p []byte) error {
	if len(p) != 4 {
		return errFrameSize
	}
	more := int64(binary.BigEndian.Uint32(p) & http2.MaxWindow)
	switch {
	case more == 0:
		return protocolError("a window that opens by nothing")
	case h.Stream == 0:
		c.window += more
	case h.Stream == c.call.id:
		c.call.sendWindow += more
	}
	if max(c.window, c.call.sendWindow) > http2.MaxWindow {
		return errWindow
	}
	return nil
}

func (c *Conn) onSettings(h http2.Header, p []byte) error {
	if h.Has(http2.Ack) {
		if len(p) > 0 {
			return errFrameSize
		}
		return nil
	}
	s, err := http2.ParseSettings(p, c.initialWindow)
	if err != nil {
		return err
	}
	if k := &c.call; k.id != 0 {
		if k.sendWindow, err = s.Resize(k.sendWindow); err != nil {
			return err
		}
	}
	c.initialWindow, c.noTable = s.InitialWindow, c.noTable || s.HasTableSize
	c.hasSettings = true
	c.send(http2.Header{Type: http2.Settings, Flags: http2.Ack}.Append(c.frames()))
	return nil
}

// onGoAway handles GOAWAY. The current call continues if the server has accepted it, and is refused otherwise.
func (c *Conn) onGoAway(p []byte) error {
	if len(p) < 8 {
		return errFrameSize
	}
	c.isDraining = true
	if last := binary.BigEndian.Uint32(p) & maxStreamID; c.call.id > last {
		c.call.reset(http2.RefusedStream)
	}
	if string(p[8:]) == "too_many_pings" {
		return c.onTooManyPings()
	}
	return nil
}
