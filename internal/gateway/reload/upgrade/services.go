package upgrade

import (
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
)

// saveServices saves the state that services and tunnels have on the loop of w, apart from sessions.
func (u *upgrader) saveServices(w *session.Worker, p *accept.Passage) (list []ServiceState) {
	u.Tunnels.SnapshotLoopState(u.Listeners.Engine.Loop(w.Index), accept.TunnelPassage{Passage: p}, func(name string, what any) { list = append(list, ServiceState{Name: name, What: what}) })
	for _, s := range u.Services.All() {
		k, ok := s.Handler.(loopSnapshotter)
		if !ok {
			continue
		}
		if what := k.SnapshotLoopState(w, p); what != nil {
			list = append(list, ServiceState{Name: s.Config.Name, What: what})
		}
	}
	return list
}

// restoreServices gives each service and reverse tunnel its saved state for the event loop of w, after a binary
// upgrade. It closes the descriptors of any state that none of them takes over.
func (u *restorer) restoreServices(w *session.Worker, list []ServiceState, p *accept.Passage) {
	for _, k := range list {
		p.Try(func() {
			if u.Tunnels.RestoreLoopState(p.Loop, k.Name, k.What, p) {
				return
			}
			if s := u.Services.ByPreviousName(k.Name); s != nil {
				if s, ok := s.Handler.(loopSnapshotter); ok && s.RestoreLoopState(w, k.What, p) {
					return
				}
			}
			inherit.Close(FilesOf(k.What)...)
		})
	}
}

// A loopSnapshotter is a service with state on each loop, apart from its sessions, that survives an upgrade.
type loopSnapshotter interface {
	// SnapshotLoopState returns a snapshot of the service's state on the loop of w, and changes nothing. Its type must
	// be registered with package columns. If it has a method Files() []int, the new process inherits those descriptors.
	SnapshotLoopState(w *session.Worker, p session.Passage) (saved any)
	// RestoreLoopState restores that state, before the loop's sessions are restored and the service is started. It is
	// called more than once for w if there are fewer loops now. It reports false if kept comes from another type of
	// service.
	RestoreLoopState(w *session.Worker, saved any, p session.Passage) bool
}

// routeNumbers maps each route to its index in [reload.Catalog.Routes], by which a snapshot refers to it.
type routeNumbers map[*session.Route]int

func numberRoutes(l *reload.Catalog) routeNumbers {
	numbers := make(routeNumbers)
	for i, r := range l.Routes() {
		numbers[&r.Route] = i
	}
	return numbers
}

// of returns the number of r, or -1 if a reload has removed it.
func (numbers routeNumbers) of(r *session.Route) int {
	if n, ok := numbers[r.Latest()]; ok {
		return n
	}
	return -1
}
