package h2server

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

const (
	// abandonBurst is how many requests a client may abandon at once.
	abandonBurst = 1000
	// abandonInterval is the time after which it may abandon one more: 100 a second.
	abandonInterval = 10 * time.Millisecond
	// abandonsPerResponse is how many more it may abandon for each response. A proxy in front shares one connection among
	// many users, of whom some always leave.
	abandonsPerResponse = 3
	// minAbandonInterval bounds that, since some responses cost a client nothing: 500 a second in all.
	minAbandonInterval = 2 * time.Millisecond
	// oldestInterval is how often a token goes to the oldest waiting request: half of those that need no response.
	oldestInterval = 2 * abandonInterval
)

// A pacer limits how fast one connection abandons requests. An abandoned request frees its stream at once while its
// backend may go on working, so the limit on concurrent streams does not protect the backend (CVE-2023-44487).
//
// A client has many ways to end a stream: a reset, any stream error, or a body that the handler rejects. So the pacer
// counts none of them. Every request takes a token before it reaches its handler, and only a response returns it.
// Without a token a request waits, and costs nothing if it is abandoned meanwhile. The connection stays open, since a
// browser that shows a map abandons requests just as fast.
//
// Requests wait only if their client is giving up, so the newest go first (see package overload). The oldest would expire
// before their responses, and earn no tokens. They still get a fixed share, or that map would starve a patient request.
type pacer struct {
	// How long after at its two token buckets will be full again. Responses add to the first one.
	allowance, ceiling time.Duration
	// The same for the share of the oldest requests, which holds one tick's worth.
	oldestShare time.Duration
	at          time.Time // of the latest call of take
}

// take takes a token from both buckets, and reports whether they had one.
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

// deferRequest has a new stream wait for a token. Its body is held as for a paused handler.
func (c *Conn) deferRequest(s *Stream, head []byte) {
	s.deferredHead, s.state, s.held = int32(len(head)), streamPaused, append([]byte(nil), head...)
	c.deferred++
	if report := c.options.OnPaced; report != nil && c.reportedAt != c.w.loop.Now().Unix() {
		c.reportedAt = c.w.loop.Now().Unix()
		report(c.t)
	}
	c.startDeferred(c.w.loop.RunTime()) // a short deadline would pass before the next tick
}

// startDeferred gives the waiting requests their handlers, as far as there are tokens.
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
