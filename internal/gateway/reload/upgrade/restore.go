package upgrade

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/upstream"
)

// RestoreOptions configure [Restore], which takes over the old process's connections after a binary upgrade.
type RestoreOptions struct {
	Migration *reload.Migration
	// Commit is called before the first inherited socket is changed. From then on, the old program cannot take over
	// again.
	Commit func()
	// InheritFailures carries a route's failure counts across the upgrade. It receives the new route, which may be nil,
	// and the counters that the old process has saved.
	InheritFailures func(*session.Route, *session.Counts)
}

// A restorer is the new process's side of an upgrade.
type restorer struct {
	Generation
	RestoreOptions
	routes *reload.RestoredRoutes
}

// Restore takes over the connections in s, and returns once every loop serves them. The result counts the connections
// that were kept and closed. ok is false if the loops have stopped.
func Restore(g Generation, o RestoreOptions, s *Snapshot) (result api.Reload, ok bool) {
	u := &restorer{g, o, o.Migration.RestoreRoutes(s.State)}
	unknownFiles := s.UnknownFiles()
	u.Migration.Prepare(s.Realms)
	u.Commit()
	inherit.Close(unknownFiles...)
	session.ReserveIDs(s.LastID)
	u.Listeners.Inherit(s.Datagrams)
	loops := make([]restoredLoop, len(s.LoopStates))
	each := func(fn func(*engine.Loop, *restoredLoop)) func(*engine.Loop) {
		return func(l *engine.Loop) {
			for i := l.Index(); i < len(loops); i += len(u.Listeners.Workers) {
				// Recover from a panic, which is logged, so that the other connections are still restored.
				_ = u.Panics.Run("reload", func() error { fn(l, &loops[i]); return nil })
			}
		}
	}
	for i := range loops {
		loops[i].LoopState = s.LoopStates[i]
	}
	s.LoopStates = nil
	adopt := func(l *engine.Loop, r *restoredLoop) {
		if err := restorePoller(l, r, len(loops)); err != nil {
			u.Log.Warn("sockets are registered anew", "err", err)
		}
	}
	u.Services.EachPool((*upstream.Pool).HoldQueue)
	// All loops restore their sessions before any restores requests, since a request may refer to a session on another
	// loop.
	thaw, ok := u.Listeners.Engine.Freeze(
		each(adopt), each(u.restoreSessions), each(u.restoreRequests),
		(*engine.Loop).CatchUp, // This registers the sockets with the poller, so the reported pause includes that.
	)
	u.Services.EachPool((*upstream.Pool).ReleaseQueue)
	if !ok {
		return result, false
	}
	thaw()
	u.Migration.CloseUntrusted()
	pause := time.Since(s.Frozen)
	if s.Closed == nil {
		s.Closed = make(map[string]int)
	}
	kept := -u.routes.CountClosed(s.Closed)
	for i := range loops {
		kept += loops[i].kept
		if n := loops[i].lost; n > 0 {
			s.Closed[api.NotTakenOver] += n
		}
	}
	return api.Reload{Number: s.Number, Method: api.Exec, Took: pause.Seconds(), Kept: kept, Closed: s.Closed, From: s.Release}, true
}

// A restoredLoop tracks the restoration of one loop of the old process.
type restoredLoop struct {
	LoopState
	passage *accept.Passage
	kept    int // kept counts the connections that were restored.
	lost    int // lost counts the clients that could not be restored.
}

// restorePoller reuses the old loop's poller, which saves registering every socket again. That works only if the number
// of loops is unchanged.
func restorePoller(l *engine.Loop, r *restoredLoop, oldLoops int) error {
	switch {
	case r.Poller == nil:
	case oldLoops != l.Engine().NumLoops():
		inherit.Close(r.Poller.FD)
	default:
		return l.ContinuePoller(r.Poller, r.Conns)
	}
	return nil
}

func (u *restorer) restoreSessions(l *engine.Loop, r *restoredLoop) {
	w := u.Listeners.Workers[l.Index()]
	p := &accept.Passage{Listeners: u.Listeners, Loop: l, Streams: r.StreamRows, Resumed: make([]bool, len(r.StreamRows)), Panics: u.Panics}
	r.passage = p
	w.SetUptime(r.Uptime)
	for i := range r.Tallies {
		if k := &r.Tallies[i]; !k.Dialed {
			u.InheritFailures(u.routes.ForCounters(k.Route), &k.Counts)
		}
	}
	w.RestoreCounters(r.Tallies, u.routes.ForCounters, func() { u.restoreLoop(w, r) })
}

func (u *restorer) restoreLoop(w *front.Worker, r *restoredLoop) {
	p := r.passage
	u.restoreServices(w.Worker, r.ServiceRows, p)
	for _, link := range r.RelayLinks {
		p.Try(func() { u.Relays.Restore(p.Loop, link, p) })
	}
	for i := range r.SessionRows {
		before := w.Count()
		if p.Try(func() { u.restoreSession(w, &r.SessionRows[i], p) }) {
			continue
		}
		for c := range w.All() { // Drop what the failed attempt has left. All yields the newest sessions first.
			if w.Count() > before {
				w.AbortRestore(c)
			}
		}
	}
	u.routes.CloseRejected(w)
}

func (u *restorer) restoreSession(w *front.Worker, k *session.Snapshot, p *accept.Passage) {
	route := u.routes.ForSession(k)
	if _, relay := k.What.(*front.RelaySnapshot); relay {
		if s := u.Services.ServiceOf(route); s != nil && s.Claims != nil {
			w.RestoreSession(k, route, claimPassage{p, s.Claims})
			return
		}
	}
	w.RestoreSession(k, route, p)
}

// A claimPassage restores a WebSocket that passes through an http.proxy, so that it counts toward its backend's
// connection limit again.
type claimPassage struct {
	*accept.Passage
	session.ClaimHolder
}

func (u *restorer) restoreRequests(_ *engine.Loop, r *restoredLoop) {
	if r.passage != nil {
		kept, lost := r.passage.ResumeRest(r.Requests, r.Arrivals, r.Endings)
		*r = restoredLoop{kept: kept, lost: lost}
	}
}

// RoundTrip is for tests of the snapshot format. On a gateway with one loop, it restores the first loop of s and saves
// it again before any connection has run. It then aborts the connections, so s may hold random state.
func RoundTrip(g Generation, o RestoreOptions, s *Snapshot) (*LoopState, error) {
	u := &restorer{g, o, o.Migration.RestoreRoutes(s.State)}
	var frozen frozenLoop
	thaw, ok := g.Listeners.Engine.Freeze(func(l *engine.Loop) {
		frozen.err = g.Panics.Run("test", func() error {
			r := &restoredLoop{LoopState: s.LoopStates[0]}
			u.restoreSessions(l, r)
			u.restoreRequests(l, r)
			return newUpgrader(g, Options{}).saveLoop(l, &frozen, numberRoutes(g.Services))
		})
		l.Conns(func(_ int, c *engine.Conn, _ engine.Handler) {
			c.SetHandler(session.Ignore{})
			c.Abort()
		})
	})
	if !ok {
		return nil, session.ErrStopped
	}
	thaw()
	defer inherit.Close(frozen.spools...)
	if frozen.err != nil {
		return nil, frozen.err
	}
	if n := len(frozen.evictions); n > 0 {
		return nil, fmt.Errorf("%d sessions cannot be saved", n)
	}
	loop := new(LoopState)
	return loop, loop.Decode(frozen.state)
}
