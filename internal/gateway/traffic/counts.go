// Package traffic knows what goes through a gateway: conversations one by one, and counts of all that the loops and
// net/http have carried.
package traffic

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/latency"
	"github.com/kzfast/kzfast/internal/session"
)

// Traffic is that of all services of one member.
type Traffic struct {
	Member    string
	Sessions  []*session.Worker                // by loop index
	ServiceOf map[*session.Route]*conf.Service // of every route, and nil of those that found none
	census    census                           // by loop index
}

// Run gives it the loops.
func (t *Traffic) Run(sessions []*session.Worker) {
	t.Sessions, t.census = sessions, make(census, len(sessions))
}

// Service returns the service of a route, which may be that of an earlier generation.
func (t *Traffic) Service(r *session.Route) (s *conf.Service, known bool) {
	if s, known = t.ServiceOf[r]; !known {
		s, known = t.ServiceOf[r.Latest()]
	}
	return s, known
}

// countPatience is how long a loop has to give its counts. One that is late is counted
// as it last was, so that no figure ever shrinks.
const countPatience = 100 * time.Millisecond

// A loopCount is what one loop has counted.
type loopCount struct {
	tallies    []session.Tally
	handshakes latency.Times // of the last minute
}

// A census has the last counts of each loop.
type census []atomic.Pointer[loopCount]

// Take asks every loop for its counts.
func (t *Traffic) Take() (list []session.Tally, handshakes latency.Times) {
	done := make(chan struct{}, len(t.Sessions))
	asked := 0
	for i, w := range t.Sessions {
		if w.Loop.Post(func() {
			n := &loopCount{tallies: w.Tallies()}
			w.Handshakes.Last(time.Now(), &n.handshakes)
			t.census[i].Store(n)
			done <- struct{}{}
		}) {
			asked++
		}
	}
	patience := time.NewTimer(countPatience)
	defer patience.Stop()
wait:
	for range asked {
		select {
		case <-done:
		case <-patience.C:
			break wait
		}
	}
	for i := range t.census {
		if n := t.census[i].Load(); n != nil {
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
		c.Add(&a.Counts)
	}
	return list, handshakes
}

// Opened counts the conversations that have begun at a route, as far as loops have told.
func (t *Traffic) Opened(r *front.Route) (n uint64) {
	for i := range t.census {
		c := t.census[i].Load()
		if c == nil {
			continue
		}
		for j := range c.tallies {
			if c.tallies[j].Route.Latest() == &r.Route && !c.tallies[j].Dialed {
				n += c.tallies[j].Opened
			}
		}
	}
	return n
}
