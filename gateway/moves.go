package gateway

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/admin/api"
	"github.com/kzfast/kzfast/admin/metrics"
	"github.com/kzfast/kzfast/gateway/report"
	"github.com/kzfast/kzfast/service/proxy"
)

// moves are the clients of s that change their back end, or wait for one; nil where none does.
func (s *service) moves() *proxy.FailoverStats {
	p, ok := s.run.(*proxy.Service)
	if !ok {
		return nil
	}
	if c := s.conf.Proxy; c.Handover == "never" && c.Upstream.Maximum == 0 && c.Upstream.Rate == 0 {
		return nil
	}
	return p.Failovers()
}

func (s *service) measureMoves(e metrics.Emitter) {
	m := s.moves()
	if m == nil {
		return
	}
	name, f := s.conf.Name, m.Totals()
	for i, n := range f.Results {
		e.Value(metrics.UpstreamMoves, float64(n), name, proxy.FailoverResult(i).String())
	}
	e.Value(metrics.UpstreamWaiting, float64(s.pool().Waiting()), name)
	e.Value(metrics.UpstreamResent, float64(f.Replayed), name)
	counts, sum := m.Gaps()
	e.Histogram(metrics.UpstreamGap, counts, sum, name)
}

// circleTime is how long an alarm stays after the last client that went in circles.
const circleTime = time.Minute

// circles has an alarm for each service whose back ends send clients from one to the next.
func (l *services) circles(now time.Time) (list []api.Trouble) {
	for _, s := range l.list {
		m := s.moves()
		if m == nil || now.Sub(m.Totals().LastLoop) >= circleTime {
			continue
		}
		list = append(list, api.Trouble{Alarm: api.Alarm{
			Name: "back_end_circles", Severity: api.Warning, About: s.conf.Name, Since: m.Totals().LastLoop,
			Text:   fmt.Sprintf("back ends of service %s hand clients over as soon as they get them; after five in a row, a client is closed", s.conf.Name),
			Remedy: "read the logs of its back ends: they close WebSockets with 1012 within a second; <service> is at " + report.Place(s.conf.Pos),
		}})
	}
	return list
}
