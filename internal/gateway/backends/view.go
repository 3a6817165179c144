package backends

import (
	"fmt"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Show fills in what an operator sees of the back ends of s.
func (s *Service) Show(to *api.Service) {
	none := len(s.List) > 0 // takes clients
	for _, b := range s.List {
		f, h, lacks := b.Figures(), b.Health(), b.lacksTunnel()
		t := api.Target{URI: f.URI, State: "active", Sessions: int(f.Connections), Sent: f.Connects[outage.OK]}
		switch {
		case b.Drained():
			t.State, t.Reason = "drained", "drained by an operator"
		case lacks:
			t.State, t.Reason = "down", "it has no tunnel"
			to.Health = api.Impaired
			to.Troubles = append(to.Troubles, fmt.Sprintf("backend %s has no tunnel to an inner gateway; see 'kzfast tunnels'", f.URI))
		case h.Condition != "":
			if h.Clients == upstream.Served && !s.upstream().RefuseUnhealthy {
				h.Reason += ", but it still serves clients"
			}
			t.State, t.Reason = string(h.Condition), h.Reason
			to.Health = api.Impaired
			to.Troubles = append(to.Troubles, fmt.Sprintf("backend %s is %s: %s; %s", f.URI, h.Condition, h.Reason, b.remedy(h)))
		case !f.Up:
			t.State, t.Reason = "down", f.Error
		case b.Untested():
			t.State, t.Reason = "untested", "its first health check has not ended"
		}
		none = none && (t.State == "drained" || lacks || h.Condition == outage.Down)
		to.BackEnds = append(to.BackEnds, t)
		if f.ErrorAt.After(to.LastErrorAt) {
			to.LastError, to.LastErrorAt = f.URI+": "+f.Error, f.ErrorAt
		}
	}
	if t, ok := s.splitRooms(); ok {
		to.Health = api.Impaired
		to.Troubles = append(to.Troubles, t.Text)
	}
	if none && s.lastResort() == upstream.Rejected {
		to.Health = api.Failing
		if len(to.Troubles) == 0 {
			to.Troubles = []string{"all backends are drained, so clients are rejected; restore one with kzfast undrain --backend"}
		}
	}
}

// Measure is for a [metrics.Source].
func (s *Service) Measure(e metrics.Emitter) {
	for _, b := range s.List {
		measureBackEnd(e, s.Config.Name, b.Backend)
	}
	if s.hasRooms() {
		e.Value(metrics.UpstreamDisplaced, float64(s.displaced.Load()), s.Config.Name)
	}
}

func measureBackEnd(e metrics.Emitter, service string, b *upstream.Backend) {
	f := b.Figures()
	e.Value(metrics.UpstreamUp, report.Number(f.Up), service, f.URI)
	e.Value(metrics.UpstreamConnections, float64(f.Connections), service, f.URI)
	for result, n := range f.Connects {
		e.Value(metrics.UpstreamConnects, float64(n), service, f.URI, outage.Result(result).String())
	}
	e.Value(metrics.UpstreamHeartbeats, float64(f.Probes[0]), service, f.URI, "failed")
	e.Value(metrics.UpstreamHeartbeats, float64(f.Probes[1]), service, f.URI, "ok")
	counts, sum := b.Took()
	e.Histogram(metrics.UpstreamConnectDuration, counts, sum, service)
}
