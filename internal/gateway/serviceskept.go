package gateway

import (
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A keptService is what a service has on a loop besides its conversations.
type keptService struct {
	Name string
	What any
}

// hold has everything wait that gives the loops something to do, besides the kernel.
func (l *services) hold() (goOn func()) {
	var held []func()
	for _, s := range l.list {
		if h, ok := s.ws.(holder); ok {
			held = append(held, h.Hold())
		}
	}
	held = append(held, accept.Upgrade{Listeners: l.listeners}.HoldDatagrams()...)
	return func() {
		for _, goOn := range held {
			goOn()
		}
	}
}

// keepLoop describes what services and tunnels have on the loop of w.
func (l *services) keepLoop(w *session.Worker, p *accept.Passage) (list []keptService) {
	l.tunnels.KeepLoop(l.listeners.Engine.Loop(w.Index), accept.OfNoClient{Passage: p}, func(name string, what any) { list = append(list, keptService{name, what}) })
	for _, s := range l.list {
		k, ok := s.ws.(loopKeeper)
		if !ok {
			continue
		}
		if what := k.KeepLoop(w, p); what != nil {
			list = append(list, keptService{s.conf.Name, what})
		}
	}
	return list
}

func filesOf(what any) []int {
	if f, ok := what.(interface{ Files() []int }); ok {
		return f.Files()
	}
	return nil
}

// restoreLoop goes on with it.
func (l *services) restoreLoop(w *session.Worker, list []keptService, p *accept.Passage) {
	for _, k := range list {
		p.Try(func() {
			if l.tunnels.ContinueLoop(p.Loop, k.Name, k.What, p) {
				return
			}
			if s := l.formerly(k.Name); s != nil {
				if s, ok := s.ws.(loopKeeper); ok && s.ContinueLoop(w, k.What, p) {
					return
				}
			}
			inherit.Close(filesOf(k.What)...)
		})
	}
}

// downEndpoints lists the endpoints of an http.proxy that are down, so that the next process sends them no requests before they
// have recovered. A proxy saves its own, with the state of its loops.
type downEndpoints struct {
	Service string
	Pool    upstream.Snapshot
}

func (l *services) snapshotHealth() (list []downEndpoints) {
	for _, s := range l.list {
		if s.conf.HTTPProxy == nil {
			continue
		}
		if snapshot, _ := s.pool().Snapshot(); !snapshot.IsEmpty() {
			list = append(list, downEndpoints{s.conf.Name, *snapshot})
		}
	}
	return list
}

func (l *services) restoreHealth(list []downEndpoints) {
	for _, d := range list {
		if s := l.formerly(d.Service); s != nil && s.pool() != nil {
			s.pool().Restore(&d.Pool)
		}
	}
}

// A holder is a service that does something on goroutines of its own.
type holder interface {
	// Hold waits until the loops have been given what these goroutines are about, and has
	// them begin nothing new until goOn is called.
	Hold() (goOn func())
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
