package gateway

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/refusals"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/gateway/traffic"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// services are those that a gateway runs.
type services struct {
	cfg       *conf.Config
	log       *slog.Logger
	report    *report.Reporter
	members   *members.Members
	listeners *accept.Listeners
	traffic   *traffic.Traffic
	refusals  *refusals.Counter
	tunnels   *tunnels.Tunnels
	acme      *acme.Manager     // nil without
	files     *directory.Memory // of all directories; nil without one

	centers []*center
	list    []*service
	byConf  map[*conf.Service]*service
	routeOf map[string]*front.Route // by canonical accept URI
}

func newServices(g *Gateway) *services {
	return &services{
		cfg: g.cfg, log: g.log, report: g.report, members: g.members, listeners: g.listeners, traffic: g.traffic, refusals: g.refusals, tunnels: g.tunnels,
		byConf: make(map[*conf.Service]*service), routeOf: make(map[string]*front.Route),
	}
}

// available says whether the back end of a service can be reached.
func (l *services) available(s *service, up bool) {
	l.log.Warn("back end changed", "service", s.conf.Name, "up", up)
	l.reconsider(s, byUpstream, func() { s.gone = !up })
}

// reconsider withdraws a service after change has made a reason for it, or brings it back
// when no reason is left: first the others are told, then its accepts are closed.
func (l *services) reconsider(s *service, why cause, change func()) {
	s.changing.Lock()
	defer s.changing.Unlock()
	change()
	down := s.gone || s.halted
	if down == s.withdrawn.Load() {
		return
	}
	state := "unbound"
	if !down {
		state = "bound"
		s.unbind(false)
		l.listeners.ListenAgain(s.routes)
	}
	s.withdrawn.Store(down)
	s.takes(why)
	l.members.Own.Republish()
	if down {
		s.unbind(true)
		l.listeners.Shut(s.routes)
	}
	for range s.conf.Balances {
		l.report.Mark("service."+state, "Cluster member %s: service %s %s", l.members.ID, s.conf.Type, state)
	}
}

func (l *services) halt(name string, halted bool) error {
	i := slices.IndexFunc(l.list, func(s *service) bool { return s.conf.Name == name })
	if i < 0 {
		return fmt.Errorf("no service %q is running here", name)
	}
	s, was := l.list[i], false
	l.reconsider(s, byAdmin, func() { was, s.halted = s.halted, halted })
	if was == halted {
		return fmt.Errorf("service %q is already %s", name, map[bool]string{true: "stopped", false: "started"}[halted])
	}
	l.log.Info("service changed", "service", name, "stopped", halted)
	if halted {
		l.closeOf(s)
	}
	return nil
}

// closeOf ends the conversations that a service has now.
func (l *services) closeOf(s *service) {
	session.CloseThose(l.traffic.Sessions, wsproto.CodeGoingAway, func(w *session.Worker, c session.Conversation) bool {
		a, open := w.About(c)
		return open && l.traffic.ServiceOf[a.Route.Latest()] == s.conf
	})
}

// stopIdle stops the services of a retired generation for whose backends no client waits, and reports whether that is all.
func (l *services) stopIdle() (all bool) {
	all = true
	for _, s := range l.list {
		if p := s.pool(); p != nil && p.Waiting() > 0 {
			all = false
		} else {
			s.stop()
		}
	}
	return all
}

// open is the number of open sessions.
func (l *services) open() int {
	n := 0
	for _, s := range l.list {
		n += s.sessions()
	}
	return n
}

// served is the number of sessions of our own services. Those that balancers
// tunnel to other members count there.
func (l *services) served() int {
	n := 0
	for _, s := range l.list {
		if s.conf.Type != "balancer" {
			n += s.sessions()
		}
	}
	return n
}

// closedTo lists the services that a client of r meets and that refuse its page: that of r first.
func (l *services) closedTo(r *front.Route, page string) []*conf.Service {
	own := l.traffic.ServiceOf[&r.Route]
	list := []*conf.Service{own}
	for _, s := range l.list {
		if s.conf == own || !linked(own, s.conf) && !linked(s.conf, own) {
			continue
		}
		for a, to := range s.byAccept {
			if d := origin.Decide(to.Origins, &origin.Request{
				Method: []byte("GET"), Origin: []byte(page), Host: []byte(a.URI.Authority()), Secure: a.URI.Secure(),
			}); d.Verdict == origin.Refuse {
				list = append(list, s.conf)
				break
			}
		}
	}
	return list
}

// linked tells whether a balancer sends its clients to a service.
func linked(balancer, s *conf.Service) bool {
	return slices.ContainsFunc(balancer.Accepts, func(a *conf.Accept) bool { return slices.Contains(s.Balances, a.URI) })
}

// refuseNew says whether new sessions are refused everywhere.
func (l *services) refuseNew(refuse bool) {
	for _, s := range l.list {
		for _, r := range s.routes {
			r.Draining.Store(refuse)
		}
		s.takes(byDrain)
	}
}

// halted names the services that an operator has stopped.
func (l *services) halted() (names []string) {
	for _, s := range l.list {
		s.changing.Lock()
		if s.halted {
			names = append(names, s.conf.Name)
		}
		s.changing.Unlock()
	}
	return names
}

// resumeHalted has them stay stopped, before anything listens.
func (l *services) resumeHalted(names []string) {
	for _, s := range l.list {
		if s.halted = slices.Contains(names, s.conf.Name); s.halted {
			s.withdrawn.Store(true)
			s.unbind(true)
		}
	}
}
