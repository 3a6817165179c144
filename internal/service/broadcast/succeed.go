package broadcast

import (
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/udp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

// Succeed makes s, which has not started, the successor of old in a reload, if that is a broadcast service. s takes over
// the hubs with their subscribers and deliveries, the replay buffer, the counters, and the sources that it has too. All
// loops must stand still between two turns, and old must be on [Service.Hold]. The caller then releases the hold, stops
// old and starts s.
func (s *Service) Succeed(old session.Service) {
	before, ok := old.(*Service)
	if !ok {
		return
	}
	s.audience = before.audience
	for _, w := range s.o.Workers() {
		h := s.hub(w)
		h.configure(s)
		if h.keeps > 0 {
			continue
		}
		if h.pos = session.NoPosition; h.behind == 0 {
			h.dropBacklog()
		}
	}
	s.inheritIndex(before.index)
	if s.index != nil && before.index == nil {
		s.suspendFollowers()
	}
	outage.Continue(upstream.StatsOf(s.backends), outage.Keep(upstream.StatsOf(before.backends)))
	for i, src := range s.sources {
		s.sources[i] = src.succeed(before)
	}
}

// Adopt applies the limits of s to a subscriber that it has from [Service.Succeed], and returns it. It returns nil for
// any other receiver. A client that does not know the token of s is asked to reconnect.
func (s *Service) Adopt(ch session.Channel, old session.Receiver) session.Receiver {
	sub, ok := old.(*subscriber)
	if !ok || sub.h != &s.hubs[ch.Worker().Index] {
		return nil
	}
	ch.SetHighWater(s.mark())
	if sub.pace == cut && sub.needsToken() {
		ch.Close(wsproto.CodeServiceRestart, "")
	}
	return sub
}

// suspendFollowers keeps the markers of a new index from the clients that would take them for feed data. The feed goes on
// before [Service.Adopt] closes their connections.
func (s *Service) suspendFollowers() {
	for i := range s.hubs {
		subs := &s.hubs[i].subs
		for j := range subs.Len() {
			if sub := *subs.At(j); sub.needsToken() {
				sub.suspend()
			}
		}
	}
}

// inheritIndex continues the numbering of the feed, and its positions unless they are derived in another way. r may be nil.
func (s *Service) inheritIndex(r *feedIndex) {
	switch {
	case s.index == nil:
	case r == nil:
		for i := range s.hubs {
			s.index.next = max(s.index.next, s.hubs[i].seen)
		}
		s.index.restart()
	default:
		r.mu.Lock()
		defer r.mu.Unlock()
		was, o := r.o, s.o.Resume
		s.index, r.o = r, o
		if was.Skew != o.Skew || fmt.Sprint(was.Ignore) != fmt.Sprint(o.Ignore) {
			r.startTrack(r.next, time.Now().UnixMilli())
		}
	}
}

// succeed returns the connector of old in place of c if its connection can continue. Stopping old then leaves it alone.
func (c *connector) succeed(old *Service) source {
	for at, src := range old.sources {
		before, ok := src.(*connector)
		if !ok || !before.up || before.stopped.Load() {
			continue
		}
		i := c.indexFor(before.backEnd().URI, old.o.Bounds)
		if i < 0 {
			c.s.index.markDown()
			continue
		}
		old.sources = slices.Delete(slices.Clone(old.sources), at, at+1)
		old.pool.Stop()
		before.lease.Release()
		before.s, before.backEnds, before.known, before.lease = c.s, c.backEnds, i+1, c.lease
		before.lease.AcquireAt(c.s.pool.Lookup(c.backEnds[i].URI, before.ch.RemoteAddr()))
		before.lease.Restored()
		session.Rehome(before.ch, before, c.backEnds[i].WebSocket)
		return before
	}
	return c
}

// succeed duplicates the socket of old's listener for the same address, which reads it until it is stopped. If that
// fails, l opens a socket of its own.
func (l *listener) succeed(old *Service) source {
	for _, src := range old.sources {
		if before, ok := src.(*listener); ok && before.uri == l.uri && before.socket != nil && old.o.Interface == l.s.o.Interface {
			l.socket, _ = udp.Duplicate(before.socket)
			break
		}
	}
	return l
}
