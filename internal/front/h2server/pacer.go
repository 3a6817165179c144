package h2server

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

const (
	// abandonBurst is how many requests a client may abandon in one burst.
	abandonBurst = 1000
	// abandonInterval is how often a client earns the right to abandon one more request: 100 per second.
	abandonInterval = 10 * time.Millisecond
	// abandonsPerResponse is how many more requests a client may abandon for each response it receives. A proxy in
	// front shares one connection among many users, some of whom always cancel.
	abandonsPerResponse = 3
	// minAbandonInterval caps the total rate at 500 abandoned requests per second, since some responses cost a client
	// nothing to obtain.
	minAbandonInterval = 2 * time.Millisecond
	// oldestInterval is how often a token goes to the oldest waiting request instead of the newest, so that the oldest
	// cannot starve. They get half of the base refill rate.
	oldestInterval = 2 * abandonInterval
)

// A pacer limits the rate at which one connection abandons requests. An abandoned request frees its stream at once
// while the backend may keep working, so the limit on concurrent streams does not protect the backend (CVE-2023-44487).
//
// A client has many ways to end a stream: a reset, any stream error, or a body that the handler rejects. The pacer
// therefore counts none of them. Instead, every request takes a token before it reaches its handler, and only a
// response returns the token. A request without a token waits, and costs nothing if it is abandoned meanwhile. The
// connection stays open, because a browser that scrolls a map abandons requests as fast as an attacker.
//
// Requests wait only when their client is cancelling many, so the newest are served first (see [pacing.WaitQueue]). The
// oldest would time out before their responses and earn no tokens. They still get a fixed share of tokens, so that a
// flood of short-lived requests cannot starve a long-lived one.
type pacer struct {
	// allowance and ceiling are two token buckets, each stored as the time from at until it is full again. A response
	// refunds extra tokens to allowance only.
	allowance, ceiling time.Duration
	// oldestShare is the token bucket of the oldest requests, stored the same way. It holds one tick's worth of tokens.
	oldestShare time.Duration
	at          time.Time // when take was last called
}

// take takes one token from each bucket, and reports whether both had one.
func (p *pacer) take(now time.Time) bool {
	passed := min(now.Sub(p.at), time.Hour)
	*p = pacer{max(p.allowance-passed, 0), max(p.ceiling-passed, 0), max(p.oldestShare-passed, 0), now}
	if p.allowance > (abandonBurst-1)*abandonInterval || p.ceiling > (abandonBurst-1)*minAbandonInterval {
		return false
	}
	p.allowance += abandonInterval
	p.ceiling += minAbandonInterval
	return true
}

// takeOldestShare reports whether the token that was just taken goes to the oldest request.
func (p *pacer) takeOldestShare() bool {
	if p.oldestShare+oldestInterval > session.Tick {
		return false
	}
	p.oldestShare += oldestInterval
	return true
}

// refund returns the tokens of a request whose response has begun.
func (p *pacer) refund() {
	p.allowance -= (1 + abandonsPerResponse) * abandonInterval
	p.ceiling -= minAbandonInterval
}

// deferRequest makes a new stream wait for a token. Its body is buffered as it would be for a paused handler.
func (c *Conn) deferRequest(s *Stream, head []byte) {
	s.deferredHead, s.state, s.held = int32(len(head)), streamPaused, append([]byte(nil), head...)
	c.deferred++
	if report := c.options.OnPaced; report != nil && c.reportedAt != c.w.loop.Now().Unix() {
		c.reportedAt = c.w.loop.Now().Unix()
		report(c.t)
	}
	c.startDeferred(c.w.loop.RunTime()) // try now, because a request with a short deadline would expire before the next tick
}

// startDeferred starts the handlers of waiting requests while tokens are available.
func (c *Conn) startDeferred(now time.Time) {
	for c.deferred > 0 {
		if !c.pacer.take(now) {
			c.wake(now.Add(abandonInterval))
			return
		}
		s := c.nextDeferred()
		head := s.held[:s.deferredHead]
		s.held = s.held[len(head):]
		s.stopDeferring()
		s.Resume()
		s.start(head)
	}
}

// nextDeferred returns the waiting request that gets the next token. There must be one.
func (c *Conn) nextDeferred() *Stream {
	if c.pacer.takeOldestShare() {
		return c.streams[slices.IndexFunc(c.streams, (*Stream).isDeferred)]
	}
	i := len(c.streams) - 1
	for !c.streams[i].isDeferred() {
		i--
	}
	return c.streams[i]
}

func (s *Stream) isDeferred() bool { return s.deferredHead > 0 }

func (s *Stream) stopDeferring() {
	if s.isDeferred() {
		s.deferredHead = 0
		s.c.deferred--
	}
}
