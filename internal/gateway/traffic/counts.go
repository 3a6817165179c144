// Package traffic knows what goes through a gateway: conversations one by one, and counts of all that the loops
// have carried.
package traffic

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/reload/registry"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// Traffic is that of all services of one member.
type Traffic struct {
	Member    string
	Sessions  []*session.Worker                // by loop index
	ServiceOf map[*session.Route]*conf.Service // of every route, and nil of those that found none
	byState   map[*session.RouteState]*conf.Service
	census    *census
	inherited *inherited
}

// Run gives it the loops, once ServiceOf has the routes of its generation.
func (t *Traffic) Run(sessions []*session.Worker, scope *registry.Scope) {
	t.Sessions, t.byState = sessions, make(map[*session.RouteState]*conf.Service)
	t.census = registry.LookupFunc(scope, nil, func() *census { return &census{make([]atomic.Pointer[loopCount], len(sessions))} })
	t.inherited = registry.Lookup[inherited](scope, nil)
	for r, s := range t.ServiceOf {
		if r != nil && r.State != nil {
			t.byState[r.State] = s
		}
	}
}

// Service returns the service of a route, which may be that of another generation.
func (t *Traffic) Service(r *session.Route) (s *conf.Service, known bool) {
	if s, known = t.ServiceOf[r]; !known {
		s, known = t.byState[r.State]
	}
	return s, known
}

// countTimeout is how long a loop has to give its counts. One that is late is counted
// as it last was, so that no figure ever shrinks.
const countTimeout = 100 * time.Millisecond

// A loopCount is what one loop has counted.
type loopCount struct {
	tallies    []session.Tally
	handshakes latency.Times // of the last minute
}

// A census has the last counts of each loop.
type census struct{ loops []atomic.Pointer[loopCount] }

// Take asks every loop for its counts.
func (t *Traffic) Take() (list []session.Tally, handshakes latency.Times) {
	done := make(chan struct{}, len(t.Sessions))
	asked := 0
	for i, w := range t.Sessions {
		if w.Loop.Post(func() {
			n := &loopCount{tallies: w.Tallies()}
			w.Handshakes.Last(time.Now(), &n.handshakes)
			t.census.loops[i].Store(n)
			done <- struct{}{}
		}) {
			asked++
		}
	}
	timeout := time.NewTimer(countTimeout)
	defer timeout.Stop()
wait:
	for range asked {
		select {
		case <-done:
		case <-timeout.C:
			break wait
		}
	}
	for i := range t.census.loops {
		if n := t.census.loops[i].Load(); n != nil {
			list = append(list, n.tallies...)
			handshakes.Add(&n.handshakes)
		}
	}
	return list, handshakes
}

// A count is what all loops have counted of one service, carrier and side.
type count struct {
	service *conf.Service // nil for requests that found none
	carrier session.Carrier
	dialed  bool
	session.Counts
}

// counts sums up the counts of all loops.
func (t *Traffic) counts() (list []*count, handshakes latency.Times) {
	type key struct {
		service *conf.Service
		carrier session.Carrier
		dialed  bool
	}
	sums := make(map[key]*count)
	tallies, handshakes := t.Take()
	for i := range tallies {
		a := &tallies[i]
		service, known := t.Service(a.Route)
		if !known || a.Route == nil && a.Dialed {
			continue // a handshake inside a WebSocket, or a connection that waits for its client
		}
		k := key{service, a.Carrier, a.Dialed}
		c := sums[k]
		if c == nil {
			c = &count{service: service, carrier: a.Carrier, dialed: a.Dialed}
			sums[k] = c
			list = append(list, c)
		}
		c.Add(a.Counts)
	}
	return list, handshakes
}

// Opened counts the conversations that have begun at a route, as far as loops have told.
func (t *Traffic) Opened(r *front.Route) (n uint64) {
	for i := range t.census.loops {
		c := t.census.loops[i].Load()
		if c == nil {
			continue
		}
		for j := range c.tallies {
			if at := c.tallies[j].Route; at != nil && at.State == r.State && !c.tallies[j].Dialed {
				n += c.tallies[j].Opened
			}
		}
	}
	return n
}
