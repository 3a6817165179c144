package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/service/proxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// Services implements [admin.Services]. The pools follow the services.
func (l *services) Services() []api.Service {
	var list []api.Service
	traffic := l.traffic.ByService()
	pools, health := make([]api.Service, len(l.pools)), make(map[*conf.Pool]api.Health)
	for i, p := range l.pools {
		pools[i] = l.service(p.conf, nil)
		health[p.conf.Pool] = pools[i].Health
	}
	for _, c := range l.cfg.Services {
		s := l.service(c, traffic[c])
		if c.Pool != nil {
			s.Pool, s.Health = c.Pool.Name, health[c.Pool]
		}
		list = append(list, s)
	}
	return append(list, pools...)
}

// service returns the status of c for the admin API. traffic has its counters, and may be nil.
func (l *services) service(c *conf.Service, traffic *api.Service) (s api.Service) {
	if traffic != nil {
		s = *traffic
	}
	s.Member, s.Name, s.Type, s.Realm, s.State = l.members.ID, c.Name, c.Type, c.RealmName, "up"
	if c.IsPool() {
		s.Pool, s.Accepts = c.Pool.Name, []string{}
	}
	if c.Site != nil {
		s.Parent = c.Site.Name
	}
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
	s.ServesConsole = run.isCenter || l.proxiesCenter(c)
	run.backends.Show(&s)
	l.explainFailures(&s, run)
	return s
}

// health returns the health of the backends behind the route r, or "" if all are healthy.
func (l *services) health(r *front.Route) string {
	var about api.Service
	l.backendOwner(l.traffic.ServiceOf[&r.Route]).backends.Show(&about)
	return string(about.Health)
}

// measure emits the metrics of all services. It is a [metrics.Source].
func (l *services) measure(e metrics.Emitter) {
	if l.files != nil {
		e.Value(metrics.HTTPFileBytes, float64(l.files.Used()))
	}
	for _, s := range l.pools {
		s.backends.Measure(e)
		s.measureQueue(e)
	}
	for _, s := range l.list {
		name := s.conf.Name
		e.Value(metrics.ServiceUp, report.Number(s.presence.up.Load()), name, s.conf.Type)
		for i := range numCauses {
			e.Value(metrics.ServiceBinds, float64(s.presence.binds[i].Load()), name, bindReasons[i])
			e.Value(metrics.ServiceUnbinds, float64(s.presence.unbinds[i].Load()), name, unbindReasons[i])
		}
		if !s.conf.UsesPool() {
			s.backends.Measure(e)
			s.measureQueue(e)
		}
		s.measureHandovers(e)
		if p, ok := s.run.(interface{ Waiting() (int, bool) }); ok {
			if n, prepares := p.Waiting(); prepares {
				e.Value(metrics.PreparedConnections, float64(n), name)
			}
		}
	}
}

// handovers returns the statistics of clients that change or wait for a backend, or nil if s has no such clients.
func (s *service) handovers() *proxy.HandoverStats {
	p, ok := s.run.(*proxy.Service)
	if !ok {
		return nil
	}
	if c := s.conf.Proxy; !c.HandsOver() && c.Upstream.Maximum == 0 && c.Upstream.Rate == 0 {
		return nil
	}
	return p.Handovers()
}

// waiting returns the number of clients of s in the wait queue, which an http.proxy shares with its WebSocket service.
func (s *service) waiting(pool *upstream.Pool) int {
	switch {
	case s.conf.Site != nil:
		return pool.WaitingFramed()
	case s.conf.HTTPProxy != nil && !s.conf.IsPool():
		return max(pool.Waiting()-pool.WaitingFramed(), 0)
	}
	return pool.Waiting()
}

// measureQueue emits the wait queue's metrics, but only for a service whose clients may have to wait, since there may
// be thousands of services.
func (s *service) measureQueue(e metrics.Emitter) {
	pool, u := s.pool(), s.conf.Upstream()
	mayWait := u.Maximum > 0 || u.Rate > 0 || u.RetryDuration > 0 || s.conf.IsPool()
	if pool == nil || s.handovers() == nil && !mayWait && !pool.HasPaced() {
		return
	}
	e.Value(metrics.UpstreamWaiting, float64(s.waiting(pool)), s.conf.Name)
	if s.conf.Site == nil { // An http.proxy reports the delay of the queue that it shares.
		e.Value(metrics.UpstreamQueueDelay, pool.LongestWait().Seconds(), s.conf.Name)
	}
}

func (s *service) measureHandovers(e metrics.Emitter) {
	m := s.handovers()
	if m == nil {
		return
	}
	name, f := s.conf.Name, m.Totals()
	for i, n := range f.Results {
		e.Value(metrics.UpstreamMoves, float64(n), name, proxy.HandoverResult(i).String())
	}
	e.Value(metrics.UpstreamResent, float64(f.Replayed), name)
	counts, sum := m.Gaps()
	e.Histogram(metrics.UpstreamGap, counts, sum, name)
}

// loopAlarmTime is how long an alarm stays raised after backends last handed a client back and forth.
const loopAlarmTime = time.Minute

// handoverLoops returns an alarm for each service whose backends keep handing clients over to one another.
func (l *services) handoverLoops(now time.Time) (list []api.Trouble) {
	for _, s := range l.list {
		m := s.handovers()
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

// inheritFailures records how many 502, 503 and 504 responses the route r had sent before a binary upgrade. r may be
// nil.
func (l *services) inheritFailures(r *session.Route, counts *session.Counts) {
	if r == nil {
		return
	}
	c, _ := l.traffic.Service(r)
	if run := l.byConf[c]; run != nil {
		for status, n := range counts.AllStatuses {
			if i := status - http.StatusBadGateway; i >= 0 && i < len(run.failedBefore) {
				run.failedBefore[i].Add(n)
			}
		}
	}
}

// explainFailures splits the error responses of s, which the loops count by status, by their causes. Any response that
// the gateway did not cause was passed on from a backend. Causes are counted before the totals and read after them, so
// a race never blames a backend.
func (l *services) explainFailures(s *api.Service, run *service) {
	totals := s.Failures
	s.Failures = nil
	run.failures.Each(func(status int, cause, reason string, count uint64) {
		if cause != "unavailable" && cause != "other" { // With these two causes, the backend was either never contacted or may have responded.
			reason = "no response from the backend: " + reason
		}
		s.AddFailure(status, cause, reason, count)
	})
	for i := range run.failedBefore {
		s.AddFailure(http.StatusBadGateway+i, "before_upgrade", "sent before the last upgrade, which does not keep causes", run.failedBefore[i].Load())
	}
	for _, r := range run.routes {
		l.refusals.ByRoute[r].ShowFailures(s)
	}
	cause, text := "passed_on", "passed on from a backend, a login server or another member"
	if run.conf.FixedResponse != nil {
		cause, text = "configured", "the service has this status-code"
	}
	for _, rest := range totals {
		for _, f := range s.Failures {
			if f.Status == rest.Status {
				rest.Count -= min(f.Count, rest.Count)
			}
		}
		s.AddFailure(rest.Status, cause, text, rest.Count)
	}
	slices.SortStableFunc(s.Failures, func(a, b api.Failure) int { return a.Status - b.Status })
}
