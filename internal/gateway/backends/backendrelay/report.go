package backendrelay

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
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
		switch status := s.Pool.RelayStatus(); {
		case !status.Since.IsZero():
			list = append(list, api.Trouble{Lasts: report.MishapTime, Alarm: api.Alarm{
				Name: "back_end_relayed", Severity: api.Warning, About: s.Config.Name, Since: status.Since,
				Text:   fmt.Sprintf("this member cannot reach the backends of %s, and connects through %s", s.Config.Label(), strings.Join(status.Members, ", ")),
				Remedy: "check this member's routes, firewall and DNS, or the backend on its host; it returns to direct connections by itself",
			}})
		case len(status.Clients) > 0:
			list = append(list, api.Trouble{Lasts: report.MishapTime, Alarm: api.Alarm{
				Name: "clients_relayed", Severity: api.Warning, About: s.Config.Name,
				Text:   fmt.Sprintf("%s relays no new clients, but %d are still connected through %s", s.Config.Label(), clientsOf(status), carriersOf(status)),
				Remedy: "they stay relayed until they reconnect, and lose their connection if that member fails; its graceful shutdown has them reconnect",
			}})
		}
	}
	return list
}

func clientsOf(status upstream.RelayStatus) (sum int) {
	for _, n := range status.Clients {
		sum += n
	}
	return sum
}

// carriersOf lists the IDs of the members through which clients are relayed.
func carriersOf(status upstream.RelayStatus) string {
	var ids []string
	for addr := range status.Clients {
		ids = append(ids, "tcp://"+addr.String())
	}
	slices.Sort(ids)
	return strings.Join(ids, ", ")
}

// Measure emits the relay metrics of each service. It is a [metrics.Source].
func (all *Services) Measure(e metrics.Emitter) {
	for _, s := range all.list {
		status, name := s.Pool.RelayStatus(), s.Config.Name
		e.Value(metrics.UpstreamRelayAvailable, report.Number(s.Offer()), name)
		e.Value(metrics.UpstreamRelaying, report.Number(!status.Since.IsZero()), name)
		e.Value(metrics.UpstreamRelayed, float64(status.Connections), name, "ok")
		e.Value(metrics.UpstreamRelayed, float64(status.Failures), name, "failed")
		e.Value(metrics.UpstreamRelayedClients, float64(clientsOf(status)), name)
		e.Value(metrics.UpstreamPeerConnections, float64(s.State.links.Load()), name)
	}
}
