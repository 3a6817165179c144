// Package traffic reports what passes through a gateway: the individual sessions, and the counters of all loops.
package traffic

import (
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/session"
)

// Traffic reports the sessions and counters of all services of one member.
type Traffic struct {
	Member      string
	Sessions    []*session.Worker                // by loop index
	ServiceOf   map[*session.Route]*conf.Service // the service of every route; nil for a route that belongs to no service
	byState     map[*session.RouteState]*conf.Service
	loopReports *loopReports
	inherited   *inherited
}

// Run connects t to the loops' workers. ServiceOf must already hold the routes of this generation.
func (t *Traffic) Run(sessions []*session.Worker, scope *registry.Scope) {
	t.Sessions, t.byState = sessions, make(map[*session.RouteState]*conf.Service)
	t.loopReports = registry.LookupFunc(scope, nil, func() *loopReports { return newLoopReports(len(sessions)) })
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

// A count holds the counters of one service, transport and side (client or backend), summed over all loops.
type count struct {
	service *conf.Service // nil for requests that matched no service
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
	var counters []session.Tally
	for _, c := range collect(t.Sessions, t.loopReports.copies, copyCounters) {
		counters = append(counters, c.counters...)
	}
	for i := range counters {
		a := &counters[i]
		service, known := t.Service(a.Route)
		if !known || a.Route == nil && a.Dialed {
			continue // a nested handshake inside a WebSocket, or a backend connection that has no client yet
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
