package upstream

import (
	"context"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Recheck probes the backend at once, whatever its backoff, and waits until an endpoint is up, all have failed, or ctx
// ends. Probes that outlast ctx still count. It returns nil if the backend is up then, or if no probe can tell.
func (b *Backend) Recheck(ctx context.Context) error { return b.recheck(ctx, b.endpoints(), b.Up) }

// Recheck is [Backend.Recheck] for one address.
func (e *Endpoint) Recheck(ctx context.Context) error {
	return e.Backend.recheck(ctx, []*Endpoint{e}, e.Up)
}

func (b *Backend) recheck(ctx context.Context, endpoints []*Endpoint, isUp func() bool) error {
	if !b.canVerify() {
		return nil
	}
	results := b.pool.health.probeNow(endpoints)
	if results == nil {
		return nil
	}
	failure := outage.ErrUnknownName
	for range endpoints {
		select {
		case failure = <-results:
			if failure == nil {
				b.Works() // the failure of another address may have been counted meanwhile
				return nil
			}
		case <-ctx.Done():
			if isUp() { // the probe may have met a long poll
				return nil
			}
			return ErrNoResponse
		}
	}
	if outage.Exhausted(failure) && isUp() {
		return nil
	}
	return failure
}

// probeNow probes the endpoints outside the schedule, and sends one result for each. It returns nil if the checker is
// not started, or has stopped.
func (h *healthChecker) probeNow(endpoints []*Endpoint) <-chan error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx == nil || h.ctx.Err() != nil {
		return nil
	}
	results := make(chan error, len(endpoints))
	for _, e := range endpoints {
		e.probe.inFlight = true
		generation := e.probe.generation
		h.tasks.Go(func() { results <- h.probe(e, generation, checkHealth) })
	}
	return results
}
