package session

import (
	"cmp"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/util/striped"
)

// A reload builds new routes beside the old ones. It activates the new ones, retires the old ones, and then moves their
// conversations one at a time: see transfer.go.

// A RouteState is what the routes of one accept URI share across reloads. Each loop's [Counts] are kept under it. The
// routes point to it, and it only to the latest, so a request that outlives many reloads keeps no generation in memory
// but its own.
type RouteState struct {
	latest   atomic.Pointer[Route]
	sessions striped.Counter[int64]
}

// state returns nil if r is nil.
func (r *Route) state() *RouteState {
	switch {
	case r == nil:
		return nil
	case r.State != nil:
		return r.State
	}
	return &r.ownState
}

// Sessions returns the number of open conversations, those of the routes that r has replaced included. It is safe for any
// goroutine.
func (r *Route) Sessions() int { return int(r.state().sessions.Load()) }

// Activate makes r the latest route of its [RouteState].
func (r *Route) Activate() { r.state().latest.Store(r) }

// Latest returns the route that has replaced r, or r if none has. r may be nil.
func (r *Route) Latest() *Route {
	if r == nil {
		return nil
	}
	return cmp.Or(r.state().latest.Load(), r)
}

// Retire marks r as replaced or removed. rules are those under which its clients were admitted, and must not be nil.
func (r *Route) Retire(rules any) { r.retiredRules.Store(rules) }

// Retired reports whether a reload has replaced or removed r, and returns what [Route.Retire] was given. r may be nil.
func (r *Route) Retired() (rules any, retired bool) {
	if r == nil {
		return nil, false
	}
	rules = r.retiredRules.Load()
	return rules, rules != nil
}

func (r *Route) isRetired() bool {
	_, retired := r.Retired()
	return retired
}

// DropRetiredRoutes lets go of the routes that a reload has retired, and of the counts of the accept URIs that it has removed.
func DropRetiredRoutes(w *Worker) {
	for key, t := range w.tallies {
		if latest := t.Route.Latest(); latest.isRetired() {
			delete(w.tallies, key)
		} else if latest != t.Route {
			w.tallies[key] = w.newTally(latest, key, t.Counts)
		}
	}
}

// DropTally forgets the counts of a route that operators never see.
func DropTally(w *Worker, r *Route, by Carrier) {
	delete(w.tallies, tallyKey{state: r.state(), by: by})
}
