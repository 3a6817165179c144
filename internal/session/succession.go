package session

import "sync/atomic"

// A reload within the process builds a new generation of routes and services beside the old one. It retires the old
// routes, and then moves their conversations one at a time: see transfer.go.

// A lineage links the routes that have served one accept URI in successive generations. They all point to it and it only
// to the latest, so that a request that outlives many reloads keeps no generation alive but its own.
type lineage struct{ latest atomic.Pointer[Route] }

// A retirement marks a route that takes no more clients.
type retirement struct{ terms any }

// Retire marks r as replaced by successor, which may be nil and takes over the count of its sessions. terms says under
// which rules the clients of r were admitted. Nothing may begin or end a session of r meanwhile.
func (r *Route) Retire(successor *Route, terms any) {
	r.retirement.Store(&retirement{terms})
	if successor == nil {
		return
	}
	r.lineage.CompareAndSwap(nil, new(lineage))
	l := r.lineage.Load()
	successor.lineage.CompareAndSwap(nil, l)
	successor.Sessions.Add(r.Sessions.Swap(0))
	l.latest.Store(successor)
}

// Retired reports whether a reload has replaced or removed r, and returns the terms that were given to [Route.Retire].
// r may be nil.
func (r *Route) Retired() (terms any, retired bool) {
	if r == nil {
		return nil, false
	}
	if done := r.retirement.Load(); done != nil {
		return done.terms, true
	}
	return nil, false
}

// Latest returns the last of the successors of r, or r if it has none. r may be nil.
func (r *Route) Latest() *Route {
	for r != nil {
		l := r.lineage.Load()
		if l == nil {
			break
		}
		latest := l.latest.Load()
		if latest == nil || latest == r {
			break
		}
		r = latest
	}
	return r
}

// FoldTallies adds the counts of retired routes without conversations to those of their successors, and forgets them.
func FoldTallies(w *Worker) {
	for key, t := range w.tallies {
		if _, retired := t.Route.Retired(); !retired || t.Open() > 0 {
			continue
		}
		delete(w.tallies, key)
		latest := t.Route.Latest()
		if _, removed := latest.Retired(); !removed {
			w.tally(tallyKey{latest, t.Carrier, t.Dialed}).Add(&t.Counts)
		}
	}
}

// DropTally forgets the counts of a route that operators never see.
func DropTally(w *Worker, r *Route, by Carrier) { delete(w.tallies, tallyKey{route: r, by: by}) }
