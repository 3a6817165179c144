package backends

import (
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Show adds the state of the backends of s to the service's status for the admin API.
func (s *Service) Show(to *api.Service) {
	servers := s.servers()
	for _, v := range servers {
		switch state, reason := v.state(); {
		case v.drained:
		case v.lacksTunnel():
			to.Health = api.Impaired
			to.Troubles = append(to.Troubles, fmt.Sprintf("backend %s has no tunnel to an inner gateway; see 'kzfast tunnels'", v.name))
		case v.health.Condition != "":
			to.Health = api.Impaired
			to.Troubles = append(to.Troubles, fmt.Sprintf("backend %s is %s: %s; %s", v.name, state, reason, v.remedy(v.health)))
		}
	}
	for _, b := range s.List {
		to.BackEnds = append(to.BackEnds, b.target())
		if f := b.stats(); f.ErrorAt.After(to.LastErrorAt) {
			to.LastError, to.LastErrorAt = f.URI+": "+f.Error, f.ErrorAt
		}
	}
	if t, ok := s.splitRooms(); ok {
		to.Health = api.Impaired
		to.Troubles = append(to.Troubles, t.Text)
	}
	if len(servers) == 0 || slices.ContainsFunc(servers, server.takesClients) {
		return
	}
	if s.lastResort() != upstream.Rejected { // The service is only impaired although all is down, which needs a reason.
		_, effect := s.outageEffect()
		to.Troubles = append(to.Troubles, effect)
		return
	}
	to.Health = api.Failing
	if len(to.Troubles) == 0 {
		to.Troubles = []string{"all backends are drained, so clients are rejected; restore one with kzfast undrain --backend"}
	}
}

// Measure emits the metrics of the backends of s, as part of a [metrics.Source].
func (s *Service) Measure(e metrics.Emitter) {
	for _, b := range s.List {
		measureBackEnd(e, s.Config.Name, b)
	}
	if !s.isView() {
		s.measureAddresses(e)
		s.measureDrops(e)
	}
	if s.hasRooms() {
		e.Value(metrics.UpstreamDisplaced, float64(s.displaced.Load()), s.Config.Name)
	}
}

// measureBackEnd emits the metrics of b. A connection counts for either an http.proxy or its WebSocket service, so that
// sums over all series are right.
func measureBackEnd(e metrics.Emitter, service string, b *BackEnd) {
	f, stats := b.OwnSummary(), b.Stats
	if b.service.isView() {
		f, stats = b.ViewSummary(), b.ViewStats()
		clear(f.Probes[:]) // The http.proxy runs and reports the probes.
	}
	e.Value(metrics.UpstreamUp, report.Number(f.Up), service, f.URI)
	e.Value(metrics.UpstreamConnections, float64(f.Connections), service, f.URI)
	for result, n := range f.Connects {
		e.Value(metrics.UpstreamConnects, float64(n), service, f.URI, outage.Result(result).String())
	}
	e.Value(metrics.UpstreamHeartbeats, float64(f.Probes[0]), service, f.URI, "failed")
	e.Value(metrics.UpstreamHeartbeats, float64(f.Probes[1]), service, f.URI, "ok")
	counts, sum := stats.ConnectTimes()
	e.Histogram(metrics.UpstreamConnectDuration, counts, sum, service)
}
