package nethttp

import (
	"time"

	"github.com/kzfast/kzfast/internal/gateway/kept"
	"github.com/kzfast/kzfast/internal/session"
)

// Keep implements [kept.Subject]: it describes what was counted. Requests under way do not go on.
func (l *Requests) Keep(routes *kept.Routes) (list []session.KeptTally) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	for route, t := range l.Counts {
		n := routes.NumberOf(t.Route)
		if n < 0 {
			continue // the client found no service
		}
		k := session.KeptTally{Route: n, Carrier: t.Carrier, Counts: t.Counts}
		for q := range l.open {
			if q.route == route {
				k.Counts.End(session.ByServer, time.Since(q.began))
			}
		}
		list = append(list, k)
	}
	return list
}

// Resume implements [kept.Subject].
func (l *Requests) Resume(list []session.KeptTally, routes *kept.Routes) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	for i := range list {
		if r := routes.Route(list[i].Route); r != nil {
			l.tally(r).Counts.Add(&list[i].Counts)
		}
	}
}
