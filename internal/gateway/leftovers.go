package gateway

import (
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/upstream"
)

// Leftovers describes what g holds for clients: sessions, requests, slots at backends, places in queues and queued bytes.
// Tests expect nothing once all clients have left.
func Leftovers(g *Gateway) []string {
	var left heldGauges
	for _, source := range g.sources() {
		source(&left)
	}
	for _, s := range g.services.list {
		if p := s.pool(); p != nil && p.Usage() != (upstream.Usage{}) {
			left = append(left, fmt.Sprintf("the backends of %s: %+v", s.conf.Name, p.Usage()))
		}
	}
	if n := g.listeners.Engine.Stats().Pending; n != 0 {
		left = append(left, fmt.Sprint(n, " queued bytes"))
	}
	return left
}

// heldGauges is a [metrics.Emitter] that lists the gauges which only clients raise, unless they are zero.
type heldGauges []string

func (h *heldGauges) Value(m *metrics.Metric, v float64, labels ...string) {
	held := []*metrics.Metric{
		metrics.ClientSessions, metrics.HTTPInFlight, metrics.ResumableAbsent, metrics.ResumableKept, metrics.WSEBufferedBytes,
		metrics.WriteQueueBytes, metrics.UpstreamWaiting, metrics.UpstreamRelayedClients, metrics.TunnelClients, metrics.TunnelWaiting,
		metrics.TLSQueueLength, metrics.AuthQueueLength,
	}
	if v != 0 && slices.Contains(held, m) {
		*h = append(*h, fmt.Sprint(m.Name, labels, " = ", v))
	}
}

func (*heldGauges) Histogram(*metrics.Metric, []uint64, float64, ...string) {}
