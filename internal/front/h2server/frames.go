package h2server

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// frame serves one frame, whose header is h. It may be changed.
func (c *Conn) frame(h http2.Header, frame []byte) error {
	p := frame[http2.HeaderLen:]
	if c.heading.Stream != 0 && (h.Type != http2.Continuation || h.Stream != c.heading.Stream) {
		return http2.Error{Code: http2.ProtocolError, Text: "a header block is interrupted"}
	}
	switch h.Type {
	case http2.Headers:
		return c.headers(h, p)
	case http2.Continuation:
		return c.continuation(h, p)
	case http2.Data:
		return c.onData(h, frame)
	case http2.Priority:
		return c.short(h, p, 5, false)
	case http2.ResetStream:
		return c.reset(h, p)
	case http2.WindowUpdate:
		return c.windowUpdate(h, p)
	case http2.Settings:
		return c.settings(h, p)
	case http2.Ping:
		return c.ping(h, p)
	case http2.GoAway: // the client closes the connection when it has its answers
		return c.short(h, p[:min(len(p), 8)], 8, true)
	case http2.PushPromise:
		return http2.Error{Code: http2.ProtocolError, Text: "a push by a client"}
	}
	return c.strained(1)
}

// Bounds of what a client may have us do for nothing.
const (
	maxStrain   = 1000
	strainReset = 10 * time.Second
	// framesPerRequest is how many such frames a request makes up for: its priorities, its reset, and the ping with which
	// some clients follow a reset. The pacer limits requests that are reset.
	framesPerRequest = 4
)

// strained counts n frames that lead to no answer. More than maxStrain of them within strainReset
// end the connection. Requests and responses make up for some.
func (c *Conn) strained(n int) error {
	now := c.w.loop.Now()
	if now.Sub(c.strainAt) > strainReset {
		c.strain, c.strainAt = 0, now
	}
	if c.strain += n; c.strain > maxStrain {
		return http2.Error{Code: http2.EnhanceYourCalm, Text: "too many frames that ask for nothing"}
	}
	return nil
}

// short judges a frame of a fixed length, of the connection or of a stream.
func (c *Conn) short(h http2.Header, p []byte, length int, connection bool) error {
	if connection != (h.Stream == 0) {
		return http2.Error{Code: http2.ProtocolError, Text: "a frame for the wrong stream"}
	}
	if len(p) != length {
		return http2.Error{Code: http2.FrameSizeError, Text: "a frame of the wrong length"}
	}
	return c.strained(1)
}

func (c *Conn) reset(h http2.Header, p []byte) error {
	if err := c.short(h, p, 4, false); err != nil {
		return err
	}
	if h.Stream > c.last {
		return http2.Error{Code: http2.ProtocolError, Text: "the reset of a stream that was never open"}
	}
	if s := c.stream(h.Stream); s != nil {
		s.end(errReset)
	}
	c.discard(h)
	return nil
}

func (c *Conn) windowUpdate(h http2.Header, p []byte) error {
	switch {
	case len(p) != 4:
		return http2.Error{Code: http2.FrameSizeError, Text: "a frame of the wrong length"}
	case h.Stream > c.last:
		return http2.Error{Code: http2.ProtocolError, Text: "a window for a stream that was never open"}
	}
	more := int64(binary.BigEndian.Uint32(p) & http2.MaxWindow)
	if more == 0 {
		return http2.Error{Code: http2.ProtocolError, Text: "a window that opens by nothing"}
	}
	if more < 1<<10 {
		if err := c.strained(1); err != nil {
			return err
		}
	}
	c.creditAt = c.w.loop.RunTime()
	if h.Stream == 0 {
		if c.window += more; c.window > http2.MaxWindow {
			return http2.Error{Code: http2.FlowControlError, Text: "a window out of its range"}
		}
		c.send()
		return nil
	}
	if s := c.stream(h.Stream); s != nil {
		if s.sendWindow += more; s.sendWindow > http2.MaxWindow {
			s.reset(http2.FlowControlError)
			return nil
		}
		s.schedule()
		c.send()
	}
	return nil
}

func (c *Conn) settings(h http2.Header, p []byte) error {
	if h.Stream != 0 {
		return http2.Error{Code: http2.ProtocolError, Text: "settings of a stream"}
	}
	if h.Has(http2.Ack) {
		return c.short(h, p, 0, true)
	}
	if err := c.applySettings(p); err != nil {
		return err
	}
	c.wrote(http2.Header{Type: http2.Settings, Flags: http2.Ack}.Append(c.buffer()))
	c.send()
	return c.strained(1)
}

// applySettings visits each stream once, although the frame may hold thousands of window sizes.
func (c *Conn) applySettings(p []byte) error {
	settings, err := http2.ParseSettings(p, c.first)
	if err != nil {
		return err
	}
	c.first, c.noTable = settings.InitialWindow, c.noTable || settings.HasTableSize
	c.w.work += len(c.streams) * frameWork
	for _, s := range c.streams {
		if s.sendWindow, err = settings.Resize(s.sendWindow); err != nil {
			return err
		}
		s.schedule()
	}
	return nil
}

func (c *Conn) ping(h http2.Header, p []byte) error {
	if err := c.short(h, p, 8, true); err != nil {
		return err
	}
	if !h.Has(http2.Ack) {
		c.wrote(append(http2.Header{Length: len(p), Type: http2.Ping, Flags: http2.Ack}.Append(c.buffer()), p...))
	} else if bytes.Equal(p, farewell) {
		c.part()
	} else {
		c.onPingAck(p)
	}
	return nil
}
