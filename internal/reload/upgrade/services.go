package upgrade

import (
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/reload/catalog"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/reload/snapshot"
	"github.com/kzfast/kzfast/internal/session"
)

// saveLoop describes what services and tunnels have on the loop of w.
func (u *upgrader) saveServices(w *session.Worker, p *accept.Passage) (list []snapshot.ServiceState) {
	u.Tunnels.KeepLoop(u.Listeners.Engine.Loop(w.Index), accept.OfNoClient{Passage: p}, func(name string, what any) { list = append(list, snapshot.ServiceState{Name: name, What: what}) })
	for _, s := range u.Services.All() {
		k, ok := s.Handler.(loopKeeper)
		if !ok {
			continue
		}
		if what := k.KeepLoop(w, p); what != nil {
			list = append(list, snapshot.ServiceState{Name: s.Config.Name, What: what})
		}
	}
	return list
}

// restoreLoop goes on with it.
func (u *restorer) restoreServices(w *session.Worker, list []snapshot.ServiceState, p *accept.Passage) {
	for _, k := range list {
		p.Try(func() {
			if u.Tunnels.ContinueLoop(p.Loop, k.Name, k.What, p) {
				return
			}
			if s := u.Services.ByPreviousName(k.Name); s != nil {
				if s, ok := s.Handler.(loopKeeper); ok && s.ContinueLoop(w, k.What, p) {
					return
				}
			}
			inherit.Close(snapshot.FilesOf(k.What)...)
		})
	}
}

// A loopKeeper is a service that has more on each loop than its conversations, which goes on
// in the new process.
type loopKeeper interface {
	// KeepLoop describes what the service has on the loop of w, and changes nothing. kept is as
	// from [session.Session].Keep. If it has a method Files() []int, the new process gets these files too.
	KeepLoop(w *session.Worker, p session.Passage) (kept any)
	// ContinueLoop goes on with it, before the conversations of that loop and before Start. It
	// is called more than once for w if there are fewer loops now. It reports false if kept is
	// that of a service of another type.
	ContinueLoop(w *session.Worker, kept any, p session.Passage) bool
}

// routeNumbers are the indexes of [services.routes].
type routeNumbers map[*session.Route]int

func numberRoutes(l *catalog.Catalog) routeNumbers {
	numbers := make(routeNumbers)
	for i, r := range l.Routes() {
		numbers[&r.Route] = i
	}
	return numbers
}

// of returns -1 for a route that a reload has removed.
func (numbers routeNumbers) of(r *session.Route) int {
	if n, ok := numbers[r.Latest()]; ok {
		return n
	}
	return -1
}
