package broadcast

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/udp"
	"github.com/kzfast/kzfast/wsproto"
)

// A State is the part of a broadcast service that survives reloads. Each configuration has its own [Service] that
// shares the State, and one of them is active.
type State struct {
	active atomic.Pointer[Service]

	hubs        []hub        // by worker index; each is accessed only on its own loop
	subscribers atomic.Int32 // total over all hubs

	dropped      atomic.Int64 // bursts that a slow subscriber missed
	disconnected atomic.Int64 // subscribers disconnected for being too slow
}

// NewState returns the state of a new service on that many event loops.
func NewState(loops int) *State { return &State{hubs: make([]hub, max(loops, 1))} }

// backend returns the state of the backend with that URI in the active service, or a new one.
func (s *State) backend(uri string, log *slog.Logger) *upstream.BackendState {
	if active := s.active.Load(); active != nil {
		if i := slices.IndexFunc(active.backends, func(b *upstream.Backend) bool { return b.URI == uri }); i >= 0 {
			return active.backends[i].BackendState
		}
	}
	return &upstream.BackendState{Stats: outage.NewShared(log, uri, func() int { return int(s.subscribers.Load()) })}
}

// closeBackends stops the outage logging of the backends of s, except for those that a newer active service shares.
func (s *Service) closeBackends() {
	active := s.active.Load()
	for _, b := range s.backends {
		if active == s || !slices.ContainsFunc(active.backends, func(other *upstream.Backend) bool { return other.BackendState == b.BackendState }) {
			b.Close()
		}
	}
}

// Activate makes s the active service of its [State]. s takes over the replay buffer of the previous service, and the
// sources that both have configured. The loops must be parked, and the old service held by [Service.Hold]. The caller
// then releases the hold, stops the old service and starts s.
func (s *Service) Activate() {
	old := s.active.Swap(s)
	if old == s {
		return
	}
	for _, w := range s.o.Workers() {
		h := s.hub(w)
		h.configure(s)
		if h.replayBytes > 0 {
			continue
		}
		if h.pos = session.NoPosition; h.behind == 0 {
			h.dropBacklog()
		}
	}
	s.takeIndex(old.index)
	if s.index != nil && old.index == nil {
		s.suspendFollowers()
	}
	for _, b := range s.backends {
		b.SetLogger(s.o.Logger)
	}
	for i, src := range s.sources {
		s.sources[i] = src.activate(old)
	}
}

// Adopt moves the subscriber old to s after a reload, applies the limits of s, and returns the subscriber. It returns
// nil if old is not a subscriber of the same [State]. A client that cannot recognize the position markers of s is asked
// to reconnect.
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

// suspendFollowers stops deliveries to clients that do not know the new index's token, and would take its position
// markers for feed data. It is needed because the feed resumes before [Service.Adopt] closes their connections.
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

// takeIndex continues the message numbering of the previous index r, which may be nil. Position ids stay valid too,
// unless the options from which they are derived have changed.
func (s *Service) takeIndex(r *feedIndex) {
	switch {
	case s.index == nil:
	case r == nil:
		for i := range s.hubs {
			s.index.next = max(s.index.next, s.hubs[i].nextSeq)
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

// activate returns the connector to use after a reload: the connector of the service old if its backend connection can
// be reused, and otherwise c. A reused connector is removed from old, so that stopping old does not close the
// connection.
func (c *connector) activate(old *Service) source {
	for at, src := range old.sources {
		before, ok := src.(*connector)
		if !ok || !before.up || before.stopped.Load() {
			continue
		}
		i := c.indexFor(before.backend().URI, old.o.Bounds)
		if i < 0 {
			c.s.index.markDown()
			continue
		}
		old.sources = slices.Delete(slices.Clone(old.sources), at, at+1)
		before.s, before.backends, before.loggedBackend = c.s, c.backends, i+1
		before.lease.Migrate(c.s.pool)
		before.ch.Rehome(before, c.backends[i].WebSocket, session.DialInfo{Path: c.backends[i].Path})
		return before
	}
	return c
}

// activate duplicates the socket of old's listener for the same address. The old listener keeps reading until it is
// stopped. If duplicating fails, l opens a socket of its own.
func (l *listener) activate(old *Service) source {
	for _, src := range old.sources {
		if before, ok := src.(*listener); ok && before.uri == l.uri && before.socket != nil && old.o.Interface == l.s.o.Interface {
			l.socket, _ = udp.Duplicate(before.socket)
			break
		}
	}
	return l
}
