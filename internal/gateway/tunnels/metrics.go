package tunnels

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// maxPeerSeries bounds the cardinality of the peer label, whose values the peers choose.
const maxPeerSeries = 32

// Measure emits the tunnel metrics. It implements [metrics.Source].
func (v *View) Measure(e metrics.Emitter) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refresh(time.Now())
	for _, p := range v.list {
		p.emitGauges(e)
		p.emitCounters(e)
	}
}

func (p *rendezvous) emitGauges(e metrics.Emitter) {
	uri, end := p.conf.Place.String(), string(p.end())
	for i := range p.status.Names {
		n := &p.status.Names[i]
		e.Value(metrics.TunnelUp, report.Number(p.diagnose(i).state == api.TunnelUp), end, uri, n.Name)
		e.Value(metrics.TunnelClients, float64(n.Clients), end, uri, n.Name)
		for k, peer := range n.Peers {
			label := "other"
			if k < maxPeerSeries {
				label = cmp.Or(sanitizeName(peer.Member), address(peer.Addr))
			}
			e.Value(metrics.Tunnels, float64(peer.Tunnels), end, uri, n.Name, label, peer.State.String())
		}
		if p.isOuter() {
			e.Value(metrics.TunnelWaiting, float64(n.Waiting), uri, n.Name)
			e.Value(metrics.TunnelLongestWait, n.LongestWait.Seconds(), uri, n.Name)
		}
	}
}

// emitCounters emits the tunnel counters. It reads them directly instead of from the cached status, so that the last
// values before a reload are complete.
func (p *rendezvous) emitCounters(e metrics.Emitter) {
	s, uri, end := p.Counters(), p.conf.Place.String(), string(p.end())
	e.Value(metrics.TunnelReconnects, float64(s.Reconnects), end, uri)
	for reason, n := range s.Refusals {
		e.Value(metrics.TunnelBindsRefused, float64(n), uri, reason.String())
	}
	for _, n := range s.Names {
		e.Value(metrics.TunnelClientsTotal, float64(n.Served), end, uri, n.Name, "served")
		if p.isOuter() {
			e.Value(metrics.TunnelClientsTotal, float64(n.TimedOut), end, uri, n.Name, "timeout")
			e.Value(metrics.TunnelClientsTotal, float64(n.TurnedAway), end, uri, n.Name, "turned_away")
			e.Value(metrics.TunnelWait, n.TotalWait.Seconds(), uri, n.Name)
			e.Value(metrics.TunnelOffersRepeated, float64(n.Retries), uri, n.Name)
		}
	}
}
