package gateway

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/kept"
	"github.com/kzfast/kzfast/internal/session"
)

// A frozenLoop is the snapshot of a loop, with what that leaves out.
type frozenLoop struct {
	state   []byte // a keptLoop
	files   []int
	passage *accept.Passage
	doomed  []doomed
	closed  map[string]int
	err     error
}

// keepLoops stops all loops until thaw is called, ends the connections that the new process cannot continue, and puts
// the others into s. No loop reads meanwhile, so none takes the end of a response at a pipe for that of its body.
func (g handover) keepLoops(ctx context.Context, s *state, late int, routes *kept.Routes) (files []int, thaw func(), err error) {
	loops := make([]frozenLoop, len(g.listeners.Workers))
	var evicts atomic.Bool // rarely; all other reloads take one snapshot
	step := func(always bool, fn func(*engine.Loop, *frozenLoop) error) func(*engine.Loop) {
		return func(l *engine.Loop) {
			if f := &loops[l.Index()]; f.err == nil && (always || evicts.Load()) {
				f.err = g.panics.Run("reload", func() error { return fn(l, f) }) // after a panic the loop would not hear that it may go on
			}
		}
	}
	keep := func(l *engine.Loop, f *frozenLoop) error { return g.keepLoop(l, f, routes) }
	settle := step(false, func(l *engine.Loop, _ *frozenLoop) error { l.CatchUp(); return nil })
	thaw, ok := g.sockets.Freeze(ctx, late,
		step(true, func(l *engine.Loop, f *frozenLoop) error {
			err := keep(l, f)
			if err == nil && (len(f.doomed) > 0 || f.passage.Incomplete) {
				evicts.Store(true)
			}
			return err
		}),
		step(false, g.evictConversations), settle, step(false, endLeftovers), settle, step(false, keep),
	)
	if !ok {
		return nil, nil, session.ErrStopped
	}
	for _, f := range loops {
		s.Loops, files, err = append(s.Loops, f.state), slices.Concat(files, f.files), errors.Join(err, f.err)
		for why, n := range f.closed {
			s.Closed[why] += n
		}
	}
	if err != nil {
		thaw()
		return nil, nil, err
	}
	return files, thaw, nil
}

// keepLoop takes the snapshot of a loop, on its goroutine.
func (g handover) keepLoop(l *engine.Loop, f *frozenLoop, routes *kept.Routes) (err error) {
	w := g.listeners.Workers[l.Index()]
	p := &accept.Passage{Streams: make([]accept.KeptStream, 0, w.Count()), Downgrade: g.downgrade}
	k := loopState{
		keptLoop:      keptLoop{Uptime: w.Uptime(), Tallies: w.KeepTallies(routes.NumberOf)},
		services:      g.services.keepLoop(w.Worker, p),
		conversations: make([]session.Kept, 0, w.Count()),
	}
	for c := range w.All() {
		if about, why := snapshot(w.Worker, c, p); why != nil {
			f.doomed = append(f.doomed, doom(w.Worker, c, why))
		} else if about != nil {
			about.Route = routes.NumberOf(w.RouteOf(c))
			k.conversations = append(k.conversations, *about)
		}
	}
	k.Requests, k.Arrivals, k.Endings = p.KeepRest(l)
	k.streams = p.Streams
	f.passage, f.files = p, k.files()
	f.state, err = k.encode()
	return err
}

func (g handover) evictConversations(l *engine.Loop, f *frozenLoop) error {
	f.closed = make(map[string]int)
	evict(g.listeners.Workers[l.Index()].Worker, f.doomed, session.EvictNow, f.closed)
	g.sockets.EvictHTTP2(l)
	return nil
}

func endLeftovers(l *engine.Loop, f *frozenLoop) error {
	f.passage.EndLeftovers(l)
	return nil
}
