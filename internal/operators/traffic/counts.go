// Package traffic knows what goes through a gateway: conversations one by one, and counts of all that the loops
// have carried.
package traffic

import (
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/reload/registry"
	"github.com/kzfast/kzfast/internal/session"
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
	t.census = registry.LookupFunc(scope, nil, func() *census { return newCensus(len(sessions)) })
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

// A count is what all loops have counted of one service, carrier and side.
type count struct {
	service *conf.Service // nil for requests that found none
	carrier session.Carrier
	dialed  bool
	session.Counts
}

// counts sums up the counts of all loops.
func (t *Traffic) counts() (list []*count) {
	type key struct {
		service *conf.Service
		carrier session.Carrier
		dialed  bool
	}
	sums := make(map[key]*count)
	var tallies []session.Tally
	for _, c := range ask(t.Sessions, t.census.copies, copyTallies) {
		tallies = append(tallies, c.tallies...)
	}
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
	return list
}
