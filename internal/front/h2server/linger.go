package h2server

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// A response may be complete before its request is, as a 413 or a 401 often is. RFC 9113 §8.1 then allows RST_STREAM
// with NO_ERROR, but some clients, such as curl 7.88, drop a response that arrives together with that frame. So the
// reset waits, and the upload is discarded meanwhile, as in the lingering close of HTTP/1.1.
const (
	lingerTime   = time.Second
	lingerWindow = 4 << 20 // extra receive window in bytes, so that a client can finish its upload and read the response
)

// A lingering stream has sent its whole response, and discards the rest of the client's upload until it is reset.
type lingering struct {
	id      uint32
	resetAt time.Time
}

// linger ends a stream whose response has been sent, and delays its RST_STREAM by lingerTime.
func (s *Stream) linger() {
	c := s.c
	if s.hasEnded() || c.ended || len(c.lingering) >= maxStreams {
		s.reset(http2.NoError)
		return
	}
	c.wrote(http2.AppendWord(c.buffer(), http2.WindowUpdate, s.id, lingerWindow))
	c.lingering = append(c.lingering, lingering{s.id, c.after(lingerTime)})
	c.wake(c.lingering[0].resetAt)
	s.end(s.closeErr)
}

// discard reports whether a frame belongs to a lingering stream. If the frame ends that stream, the stream stops
// lingering.
func (c *Conn) discard(h http2.Header) bool {
	i := slices.IndexFunc(c.lingering, func(l lingering) bool { return l.id == h.Stream })
	if i >= 0 && (h.Type != http2.Data || h.Has(http2.EndStream)) {
		c.lingering = slices.Delete(c.lingering, i, i+1)
	}
	return i >= 0
}

// resetLingering resets the lingering streams that are due at now.
func (c *Conn) resetLingering(now time.Time) {
	for ; len(c.lingering) > 0; c.lingering = c.lingering[1:] {
		l := c.lingering[0]
		if !past(l.resetAt, now) {
			c.wake(l.resetAt)
			return
		}
		c.sendReset(l.id, http2.NoError)
	}
}
