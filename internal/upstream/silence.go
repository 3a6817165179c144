package upstream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// confirmTimeout is how long the probe of a silent endpoint may take to connect. It allows for one lost packet.
const confirmTimeout = 2 * time.Second

// EndpointsAt returns the endpoints with that address, including those that have left the DNS but are still in use.
func (p *Pool) EndpointsAt(addr netip.AddrPort) (found []*Endpoint) {
	r := p.resolved.Load()
	for _, list := range [][]*Endpoint{r.endpoints, r.retired} {
		for _, e := range list {
			if e.Addr == addr {
				found = append(found, e)
			}
		}
	}
	return found
}

// RelaysThrough reports whether addr is that of a member which connects to a backend for the pool.
func (p *Pool) RelaysThrough(addr netip.AddrPort) bool {
	_, inherited := p.relays.inherited.Load(addr)
	return inherited || p.isRelayEngaged() && slices.ContainsFunc(p.relayedEndpoints().endpoints, func(e *Endpoint) bool {
		return e.relay.Via == addr
	})
}

// IsReplaced reports whether e is down or has left the DNS, and its clients have somewhere else to go.
func (p *Pool) IsReplaced(e *Endpoint) bool {
	return (e.down.Load() || !e.IsRelayed() && !e.isIn(p.Endpoints())) && (p.Healthy() || p.HasRelay())
}

// ConfirmSilence is for an endpoint that acknowledges nothing on some connection. It has the name looked up again, and
// marks e down unless a new connection can be made, since a firewall may have forgotten only that one. It blocks for
// a few seconds.
func (p *Pool) ConfirmSilence(ctx context.Context, e *Endpoint) {
	p.lookUpAgain(e)
	if !p.markIfUnreachable(ctx, e) {
		return
	}
	// The fault may be on this side. No connection would reveal that for the endpoints that have no clients.
	var probes sync.WaitGroup
	for _, other := range p.Endpoints() {
		if other.Leases() == 0 {
			probes.Go(func() { p.markIfUnreachable(ctx, other) })
		}
	}
	probes.Wait()
}

// markIfUnreachable probes an endpoint that is up, and reports whether it has marked it down. Only a failure of the TCP
// connect counts: a server that is slow to respond is not silent.
func (p *Pool) markIfUnreachable(ctx context.Context, e *Endpoint) bool {
	if e.Backend.Probe == nil || e.down.Load() {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	err := e.Backend.Probe(limited, e.Addr)
	if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "dial" || outage.Exhausted(err) || ctx.Err() != nil {
		return false
	}
	e.Backend.recordProbe(e, err, checkHealth, 0)
	p.health.markDown(e, 0)
	return true
}
