package h2server

import "time"

const (
	// abandonBurst is how many requests a client may abandon at once.
	abandonBurst = 1000
	// abandonInterval is the time after which it may abandon one more: 100 a second.
	abandonInterval = 10 * time.Millisecond
)

// A pacer limits how fast one connection abandons requests. An abandoned request frees its stream at once while its
// backend may go on working, so the limit on concurrent streams does not protect the backend (CVE-2023-44487).
//
// A client has many ways to end a stream: a reset, any stream error, or a body that the handler rejects. So the pacer
// counts none of them. It is a token bucket, from which every request takes a token before it reaches its handler, and to
// which only a response returns one. Without a token a request waits, and costs nothing if it is abandoned meanwhile.
// The connection stays open, since a browser that shows a map abandons requests just as fast.
type pacer struct {
	fullAt time.Time // when the bucket will have refilled
}

// take takes a token, and reports whether there was one.
func (p *pacer) take(now time.Time) bool {
	debt := max(p.fullAt.Sub(now), 0) + abandonInterval
	if debt > abandonBurst*abandonInterval {
		return false
	}
	p.fullAt = now.Add(debt)
	return true
}

// refund returns the token of a request whose response has begun.
func (p *pacer) refund() { p.fullAt = p.fullAt.Add(-abandonInterval) }

// deferRequest has a new stream wait for a token, behind the others that do. Its body is held as for a paused handler.
func (c *Conn) deferRequest(s *Stream, head []byte) {
	s.deferredHead, s.state, s.held = int32(len(head)), streamPaused, append([]byte(nil), head...)
	c.deferred++
	c.wake(c.w.loop.Now().Add(abandonInterval))
	if report := c.options.OnPaced; report != nil && c.reportedAt != c.w.loop.Now().Unix() {
		c.reportedAt = c.w.loop.Now().Unix()
		report(c.t)
	}
}

// startDeferred gives the waiting requests their handlers, oldest first, as far as there are tokens.
func (c *Conn) startDeferred(now time.Time) {
	for _, s := range c.streams {
		if !s.isDeferred() {
			continue
		}
		if !c.pacer.take(now) {
			c.wake(now.Add(abandonInterval))
			return
		}
		head := s.held[:s.deferredHead]
		s.held = s.held[len(head):]
		s.stopDeferring()
		s.Resume()
		s.start(head)
	}
}

func (s *Stream) isDeferred() bool { return s.deferredHead > 0 }

func (s *Stream) stopDeferring() {
	if s.isDeferred() {
		s.deferredHead = 0
		s.c.deferred--
	}
}
