package gateway

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/service/proxy"
)

// failovers returns the statistics of clients that change or wait for a back end, or nil if s has no such clients.
func (s *service) failovers() *proxy.FailoverStats {
	p, ok := s.run.(*proxy.Service)
	if !ok {
		return nil
	}
	if c := s.conf.Proxy; !c.HandsOver() && c.Upstream.Maximum == 0 && c.Upstream.Rate == 0 {
		return nil
	}
	return p.Failovers()
}

func (s *service) measureFailovers(e metrics.Emitter) {
	m, site := s.failovers(), s.conf.HTTPProxy
	if pool := s.pool(); pool != nil && (m != nil || site != nil && (site.Upstream.Maximum > 0 || site.Upstream.Rate > 0)) {
		e.Value(metrics.UpstreamWaiting, float64(pool.Waiting()), s.conf.Name)
	}
	if m == nil {
		return
	}
	name, f := s.conf.Name, m.Totals()
	for i, n := range f.Results {
		e.Value(metrics.UpstreamMoves, float64(n), name, proxy.FailoverResult(i).String())
	}
	e.Value(metrics.UpstreamResent, float64(f.Replayed), name)
	counts, sum := m.Gaps()
	e.Histogram(metrics.UpstreamGap, counts, sum, name)
}

// loopAlarmTime is how long the alarm lasts after the last failover loop.
const loopAlarmTime = time.Minute

// failoverLoops returns an alarm for each service whose back ends keep handing clients over to one another.
func (l *services) failoverLoops(now time.Time) (list []api.Trouble) {
	for _, s := range l.list {
		m := s.failovers()
		if m == nil || now.Sub(m.Totals().LastLoop) >= loopAlarmTime {
			continue
		}
		list = append(list, api.Trouble{Alarm: api.Alarm{
			Name: "back_end_circles", Severity: api.Warning, About: s.conf.Name, Since: m.Totals().LastLoop,
			Text:   fmt.Sprintf("backends of service %s hand clients over immediately after accepting them; a client is closed after five handovers in a row", s.conf.Name),
			Remedy: "check the backends' logs: they close WebSockets with 1012 within a second; <service> is at " + report.Place(s.conf.Pos),
		}})
	}
	return list
}
