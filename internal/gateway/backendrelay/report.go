package backendrelay

import (
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/upstream"
)

func (all *Services) logChange(s *Service, before, now upstream.RelayStatus) {
	switch was, is := !before.Since.IsZero(), !now.Since.IsZero(); {
	case is && !was:
		all.log.Warn("backends unreachable, relaying through other members", "service", s.Config.Name, "members", strings.Join(now.Members, ","))
	case was && !is:
		all.log.Info("relaying ended", "service", s.Config.Name, "after", time.Since(before.Since).Round(time.Second).String())
	}
}

// Troubles returns an alarm for each service whose clients are served through other members.
func (all *Services) Troubles(time.Time) (list []api.Trouble) {
	for _, s := range all.list {
		if status := s.Pool.RelayStatus(); !status.Since.IsZero() {
			list = append(list, api.Trouble{Lasts: report.MishapTime, Alarm: api.Alarm{
				Name: "back_end_relayed", Severity: api.Warning, About: s.Config.Name, Since: status.Since,
				Text:   fmt.Sprintf("this member cannot reach the backends of service %s, and connects through %s", s.Config.Name, strings.Join(status.Members, ", ")),
				Remedy: "check this member's routes, firewall and DNS, or the backend on its host; it returns to direct connections by itself",
			}})
		}
	}
	return list
}

// Measure is a [metrics.Source].
func (all *Services) Measure(e metrics.Emitter) {
	for _, s := range all.list {
		status, name := s.Pool.RelayStatus(), s.Config.Name
		e.Value(metrics.UpstreamRelayAvailable, report.Number(s.Offer()), name)
		e.Value(metrics.UpstreamRelaying, report.Number(!status.Since.IsZero()), name)
		e.Value(metrics.UpstreamRelayed, float64(status.Connections), name, "ok")
		e.Value(metrics.UpstreamRelayed, float64(status.Failures), name, "failed")
		e.Value(metrics.UpstreamPeerConnections, float64(s.State.links.Load()), name)
	}
}
