package gateway

import (
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/secrets"
)

// Services implements [admin.Services].
func (l *services) Services() []api.Service {
	var list []api.Service
	traffic := l.traffic.ByService()
	for _, c := range l.cfg.Services {
		list = append(list, l.service(c, traffic[c]))
	}
	return list
}

// service describes c, of which traffic has the counts; nil when there are none.
func (l *services) service(c *conf.Service, traffic *api.Service) (s api.Service) {
	if traffic != nil {
		s = *traffic
	}
	s.Member, s.Name, s.Type, s.Realm, s.State = l.members.ID, c.Name, c.Type, c.RealmName, "up"
	for _, a := range c.Accepts {
		s.Accepts = append(s.Accepts, a.URI.String())
	}
	for _, u := range c.Connects {
		s.Connects = append(s.Connects, secrets.Hide(u.String()))
	}
	for _, u := range c.Balances {
		s.Balances = append(s.Balances, u.String())
	}
	run := l.byConf[c]
	if run == nil {
		s.State, s.Reason = "skipped", c.Tolerated
		return s
	}
	for _, r := range run.routes {
		s.Refused += l.refusals.ByRoute[r].Total()
	}
	switch {
	case run.halted.Load():
		s.State, s.Reason = "stopped", "stopped by an operator"
	case run.withdrawn.Load():
		s.State, s.Reason = "withdrawn", "its backend is down"
	}
	run.backEnds.Show(&s)
	return s
}

// health says how the back ends of the service behind a route do; "" when they do well.
func (l *services) health(r *front.Route) string {
	var about api.Service
	l.byConf[l.traffic.ServiceOf[&r.Route]].backEnds.Show(&about)
	return string(about.Health)
}

// measure is a [metrics.Source].
func (l *services) measure(e metrics.Emitter) {
	if l.files != nil {
		e.Value(metrics.HTTPFileBytes, float64(l.files.Used()))
	}
	for _, s := range l.list {
		name := s.conf.Name
		e.Value(metrics.ServiceUp, report.Number(s.presence.up.Load()), name, s.conf.Type)
		for i := range numCauses {
			e.Value(metrics.ServiceBinds, float64(s.presence.binds[i].Load()), name, bindReasons[i])
			e.Value(metrics.ServiceUnbinds, float64(s.presence.unbinds[i].Load()), name, unbindReasons[i])
		}
		s.backEnds.Measure(e)
		s.measureFailovers(e)
		if p, ok := s.run.(interface{ Waiting() (int, bool) }); ok {
			if n, prepares := p.Waiting(); prepares {
				e.Value(metrics.PreparedConnections, float64(n), name)
			}
		}
	}
}
