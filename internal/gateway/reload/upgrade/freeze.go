package upgrade

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/snapshot/takeover"
)

// A frozenLoop holds the snapshot of a paused loop, and the sessions that could not be saved.
type frozenLoop struct {
	state     []byte // state is an encoded wire.Loop.
	files     []int
	spools    []int // spools has the spool file of each attempt at a snapshot.
	stopped   time.Time
	passage   *accept.Passage
	evictions []eviction
	closed    map[string]int
	refused   []*reload.Cause // refused has a cause for each request that the new process will reject.
	err       error
}

// freezeLoops pauses all loops until thaw is called. It closes the connections that cannot be saved, and saves the
// others in s. No loop reads meanwhile, so none can mistake a closed internal pipe for the end of a response body.
func (u *upgrader) freezeLoops(ctx context.Context, s *wire.State, late int, routes routeNumbers) (files []int, thaw func(), err error) {
	loops := make([]frozenLoop, len(u.Listeners.Workers))
	var evicts atomic.Bool // This is set in the rare case that connections must be closed and the snapshot repeated.
	step := func(always bool, fn func(*engine.Loop, *frozenLoop) error) func(*engine.Loop) {
		return func(l *engine.Loop) {
			isNeeded := always || evicts.Load()
			if f := &loops[l.Index()]; f.err == nil && isNeeded {
				f.err = u.Panics.Run("reload", func() error { return fn(l, f) }) // An uncaught panic would leave the loop paused forever.
			}
		}
	}
	save := func(l *engine.Loop, f *frozenLoop) error { return u.saveLoop(l, f, routes) }
	settle := step(false, func(l *engine.Loop, _ *frozenLoop) error { l.CatchUp(); return nil })
	thaw, ok := u.sockets.Freeze(ctx, late,
		step(true, func(l *engine.Loop, f *frozenLoop) error {
			f.stopped = time.Now()
			if err := save(l, f); err != nil {
				return err
			}
			if len(f.evictions) > 0 || f.passage.Incomplete {
				evicts.Store(true)
			}
			return nil
		}),
		step(false, u.evictSessions), settle, step(false, endLeftovers), settle, step(false, save),
	)
	if !ok {
		return nil, nil, session.ErrStopped
	}
	resume := thaw
	thaw = func() {
		resume()
		for _, f := range loops {
			inherit.Close(f.spools...)
		}
	}
	s.Frozen = slices.MinFunc(loops, func(a, b frozenLoop) int { return a.stopped.Compare(b.stopped) }).stopped
	for _, f := range loops {
		s.Loops, files, err = append(s.Loops, f.state), slices.Concat(files, f.files), errors.Join(err, f.err)
		for why, n := range f.closed {
			s.Closed[why] += n
		}
		for _, why := range f.refused {
			s.Closed[why.Reason]++
		}
	}
	if err != nil {
		thaw()
		return nil, nil, err
	}
	return files, thaw, nil
}

// saveLoop takes the snapshot of a loop, on its goroutine.
func (u *upgrader) saveLoop(l *engine.Loop, f *frozenLoop, routes routeNumbers) (err error) {
	w := u.Listeners.Workers[l.Index()]
	websocket.AnswerPendingPings(w.Worker)
	conns := 0
	l.Conns(func(int, *engine.Conn, engine.Handler) { conns++ })
	p := &accept.Passage{Streams: make([]accept.KeptStream, 0, max(conns, w.Count())), Version: u.version}
	k := LoopState{
		Loop:        wire.Loop{Uptime: w.Uptime(), Tallies: w.SnapshotCounters(routes.of)},
		ServiceRows: u.saveServices(w.Worker, p),
	}
	if !takeover.Supported {
		k.SessionRows = make([]session.Snapshot, 0, w.Count())
	} else {
		spool, err := k.OpenSpool()
		if err != nil {
			return err
		}
		f.spools, k.Poller = append(f.spools, spool), l.SnapshotPoller()
	}
	f.refused = nil
	for c := range w.All() {
		if about, why := reload.SnapshotSession(w.Worker, c, p); why != nil {
			f.evictions = append(f.evictions, newEviction(w.Worker, c, why))
		} else if about != nil {
			about.Route = routes.of(w.RouteOf(c))
			if err := k.AddSession(about); err != nil {
				return err
			}
		} else if why := u.Changes.CheckReplay(w, c); why != nil {
			f.refused = append(f.refused, why)
		}
	}
	for about, route := range w.Resumable().Lingering() {
		about.Route = routes.of(route)
		if err := k.AddSession(about); err != nil {
			return err
		}
	}
	k.RelayLinks = u.Relays.Snapshot(l, p)
	k.Requests, k.Arrivals, k.Endings = p.KeepRest(l)
	k.StreamRows = p.Streams
	f.passage, f.files = p, k.Files()
	f.state, err = k.Encode()
	return err
}

func (u *upgrader) evictSessions(l *engine.Loop, f *frozenLoop) error {
	f.closed = make(map[string]int)
	evict(u.Listeners.Workers[l.Index()].Worker, f.evictions, websocket.EvictNow, f.closed)
	u.sockets.EvictHTTP2(l)
	return nil
}

func endLeftovers(l *engine.Loop, f *frozenLoop) error {
	f.passage.EndLeftovers(l)
	return nil
}
