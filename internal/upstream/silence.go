package upstream

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

const (
	// confirmTimeout is the connect timeout of the probe that checks an endpoint whose TCP ACKs have stopped. It allows
	// for one lost packet.
	confirmTimeout = 2 * time.Second
	// sampleDelay is how late the event loops may notice a TCP acknowledgment from a backend. They read TCP_INFO once a
	// second.
	sampleDelay = time.Second
	// testUnusedAfter is how long MarkDownIfSilent waits for its probe before it suspects our own network, and also
	// probes the endpoints without clients. A host that is alive responds sooner.
	testUnusedAfter = 500 * time.Millisecond
)

// EndpointsAt returns the endpoints with the address addr, including those that have left the DNS but are still in use.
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

// RelaysThrough reports whether addr is the address of a cluster member that relays connections to the pool's backends.
func (p *Pool) RelaysThrough(addr netip.AddrPort) bool {
	_, inherited := p.relays.inherited.Load(addr)
	if inherited {
		return true
	}
	return p.isRelayEngaged() && slices.ContainsFunc(p.relayedEndpoints().endpoints, func(e *Endpoint) bool {
		return e.relay.Via == addr
	})
}

// ShouldFailOver reports whether e is down or has left the pool, and its clients can use another endpoint or a relay
// instead.
func (p *Pool) ShouldFailOver(e *Endpoint) bool {
	r := p.current()
	inUse, isDown := r.endpoints, e.isDown()
	if p.hasStickyClients() {
		// A relay through another gateway reaches the same server, so sticky clients may switch to one before e's
		// failure is confirmed.
		canRelay := isDown && p.isCutOff() && p.HasRelay()
		inUse, isDown = r.candidates, e.hasFailed() || canRelay
	}
	hasLeft := !e.isIn(inUse)
	if e.IsRelayed() {
		hasLeft = e.relay.retired.Load()
	}
	if !isDown && !hasLeft {
		return false
	}
	return p.Healthy() || p.HasRelay()
}

// MarkDownIfSilent checks whether e is unreachable, after one of its connections has stopped getting TCP ACKs. It
// repeats the DNS lookup, and marks e down unless its host responds on another connection or to a probe. silentFor
// returns the time since the last ACK from an address. MarkDownIfSilent blocks for a few seconds.
func (p *Pool) MarkDownIfSilent(ctx context.Context, e *Endpoint, silentFor func(netip.AddrPort) time.Duration) {
	p.lookUpAgain(e)
	var probes sync.WaitGroup
	defer probes.Wait()
	marked := make(chan bool, 1)
	probes.Go(func() { marked <- p.markIfUnreachable(ctx, e, silentFor) })
	select {
	case isDown := <-marked:
		if !isDown {
			return
		}
	case <-time.After(testUnusedAfter):
	}
	// Our own network may have failed. Endpoints without clients have no connection that would show it, so probe them
	// too.
	for _, other := range p.Endpoints() {
		if other.Leases() == 0 {
			probes.Go(func() { p.markIfUnreachable(ctx, other, silentFor) })
		}
	}
}

// markIfUnreachable probes e if it is up, marks it down if the TCP connect fails, and reports whether it did. A server
// that is only slow to respond stays up.
func (p *Pool) markIfUnreachable(ctx context.Context, e *Endpoint, silentFor func(netip.AddrPort) time.Duration) bool {
	respondedWithin := func(d time.Duration) bool { return silentFor(e.Addr) < d || e.connectedWithin(d) }
	if e.Backend.Probe == nil || e.isDown() || respondedWithin(confirmTimeout) {
		return false
	}
	if e.lastConnect.swap(unanswered) == unanswered { // another probe is pending, or has timed out
		return false
	}
	began := time.Now()
	limited, cancel := runclock.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	err := e.Backend.Probe(limited, e.Addr)
	timedOut := isConnectTimeout(err)
	isOnlyBusy := timedOut && respondedWithin(confirmTimeout+sampleDelay)
	if !isDialError(err) || outage.Exhausted(err) || ctx.Err() != nil || isOnlyBusy {
		e.lastConnect.compareAndSwap(unanswered, accepted)
		return false
	}
	e.lastConnect.store(connectResultOf(err))
	if timedOut {
		p.suspect(e, began)
	}
	e.Backend.recordProbe(e, err, checkHealth, 0)
	p.health.markDown(e, connectionFailed, 0)
	return true
}
