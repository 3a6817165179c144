package nethttp

import (
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
)

// Exclusively calls fn while no request begins or ends.
func (l *Requests) Exclusively(fn func()) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	fn()
}

// KillAfter aborts q unless it ends within d.
func (l *Requests) KillAfter(q *Request, d time.Duration) {
	time.AfterFunc(d, func() {
		l.Exclusively(func() {
			if _, open := l.open[q]; open {
				q.Kill()
			}
		})
	})
}

// Fold is [session.FoldTallies] for these requests. current returns the route of the running generation that has the
// given part, or nil.
func (l *Requests) Fold(current func(*session.Route) *front.Route) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	for route, t := range l.Counts {
		if _, retired := t.Route.Retired(); !retired || t.Open() > 0 {
			continue
		}
		latest := t.Route.Latest()
		_, removed := latest.Retired()
		if heir := current(latest); heir != nil {
			l.tally(heir).Add(&t.Counts)
		} else if !removed { // a later reload has overtaken the caller
			continue
		}
		delete(l.Counts, route)
	}
}
