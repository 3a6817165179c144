package upstream

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A pool that can reach none of its endpoints is cut off. It then leases relayed endpoints, to which another member of
// the cluster connects on its behalf. A relayed endpoint has the same ID as the direct one, so that sticky sessions and
// policies work as before, but its own health and idle connections.

// Peers are the other members that can connect to the backends of a pool. The methods must not block.
type Peers interface {
	// Offer reports whether any member offers a route to any backend of the pool.
	Offer() bool
	// Routes lists the routes to b through other members. Routes to the same address are adjacent, with the preferred
	// one first.
	Routes(b *Backend) []Route
}

// A Route leads to one address of a backend through another member.
type Route struct {
	Member string
	Via    netip.AddrPort // the member's cluster address
	Addr   netip.AddrPort
	Path   session.Path // how to connect to Via
}

// ErrRelay is wrapped by the error of a relayed connection that has failed before anything was sent to the backend.
var ErrRelay = errors.New("relay through another member")

const (
	// relayAttempts is how many relays through other members may fail for one client. After that many failures, the
	// backend itself is the likely cause.
	relayAttempts = 3
	// relayTimeoutCost is how many of the relayAttempts one timeout uses up, so that a client waits for at most two
	// timeouts.
	relayTimeoutCost = 2
)

// SetPeers lets the pool connect through other gateways of the cluster when it can reach no backend directly. It must
// be called before the pool is used.
func (p *Pool) SetPeers(peers Peers) { p.peers = peers }

// HasRelay reports whether another member offers to connect to a backend of the pool.
func (p *Pool) HasRelay() bool { return p.peers != nil && p.peers.Offer() }

// Reachable returns the endpoints to which this gateway can forward connections for other cluster members. It includes
// a drained one that still serves sticky sessions, except on loopback, where the other members do not know of the
// drain.
func (p *Pool) Reachable() []*Endpoint {
	r := p.current()
	endpoints := slices.Clone(r.endpoints)
	if p.hasStickyClients() {
		endpoints = append(endpoints, r.omitted...)
	}
	return slices.DeleteFunc(endpoints, func(e *Endpoint) bool {
		_, keepsSessions := e.KeepsSessions()
		staysWhileDrained := keepsSessions && !e.Addr.Addr().IsLoopback()
		isWithdrawn := e.Drained() && !staysWhileDrained
		return e.isUnreachable() || e.untested.Load() || isWithdrawn
	})
}

// IsRelayed reports whether connections to e go through another member.
func (e *Endpoint) IsRelayed() bool { return e.relay != nil }

// isSameServer reports whether e and other are the same address of the same backend, whether direct or relayed.
func (e *Endpoint) isSameServer(other *Endpoint) bool {
	return e.id == other.id && e.Backend.BackendState == other.Backend.BackendState
}

// isUnreachable reports whether e is down because a connect or probe has failed, and not just because it has rejected a
// client or announced its shutdown.
func (e *Endpoint) isUnreachable() bool {
	state := e.state.load()
	return state != stateUp && !state.isDeclining()
}

// isCutOff reports whether this gateway can reach none of the pool's endpoints directly, ignoring drained ones. It is
// also true if the backends have no addresses.
func (p *Pool) isCutOff() bool { return p.isCutOffWithout((*Endpoint).Drained, nil) }

// isCutOffWithout reports whether this gateway can reach no endpoint directly, ignoring the drained ones that isDrained
// selects. If all are drained, it reports whether all are unreachable, since another cluster member may then know
// further addresses.
func (p *Pool) isCutOffWithout(isDrained func(*Endpoint) bool, absent []*Endpoint) bool {
	lacksPath, reachesDrained := false, false
	for _, e := range p.Endpoints() {
		switch drained := isDrained(e); {
		case e.isUnreachable() || e.isIn(absent):
			lacksPath = lacksPath || !drained
		case drained:
			reachesDrained = true
		default:
			return false
		}
	}
	return lacksPath || !reachesDrained
}

// NeedsRelay reports whether this gateway can reach none of the pool's backends, and has to connect through another
// cluster member. It is false while the pool is only waiting for its first DNS answer.
func (p *Pool) NeedsRelay() bool {
	if !p.isCutOff() {
		return false
	}
	return len(p.Endpoints()) > 0 || p.relays.since.Load() != nil
}

// CanRelayWithout reports whether clients would be relayed to b through other members, supposing that the endpoints
// selected by isDrained were drained, and those in absent were known to be unreachable.
func (b *Backend) CanRelayWithout(isDrained func(*Endpoint) bool, absent ...*Endpoint) bool {
	p := b.pool
	return p != nil && p.peers != nil && p.isCutOffWithout(isDrained, absent) &&
		slices.ContainsFunc(p.peers.Routes(b), func(r Route) bool { return !isDrained(newRelayedEndpoint(b, r)) })
}

// pickOrRelay picks an endpoint for l. If no backend is directly reachable, it prefers a route through another cluster
// member.
func (p *Pool) pickOrRelay(l *Lease, policy Policy) (best candidate, shouldWait bool) {
	best, shouldWait = p.pick(p.current(), l, policy)
	switch {
	case p.peers == nil:
	case !p.relays.engaged.Load() && best.endpoint != nil && !best.endpoint.isDown():
	case !p.relays.engaged.Load() && !p.isCutOff():
	case l.retry != nil && l.retry.relayFailures >= relayAttempts && !l.healthyOnly:
	default:
		relayed, wait := p.pick(p.relayedEndpoints(), l, policy)
		switch isFirst := p.relays.since.Load() == nil; {
		case relayed.endpoint == nil && !wait, isFirst && !p.isCutOff():
		case isFirst && !p.mayRelay(l):
			return candidate{}, true
		default:
			return relayed, wait
		}
	}
	return best, shouldWait
}

// failRelay records a failed connect through another cluster member, and releases the endpoint. It leaves the lease's
// error alone, so that a client that no member can relay gets the same response as without a cluster.
func (l *Lease) failRelay(err error) {
	cost, penalty := 1, refusalPenalty
	if outage.ResultOf(err) == outage.Timeout {
		cost, penalty = relayTimeoutCost, timeoutPenalty
	}
	l.retryState().relayFailures += cost
	l.pool.relays.failures.Add(1)
	l.pool.relays.penalize(l.endpoint, penalty)
	l.pool.log.Debug("relay failed", "member", l.endpoint.relay.Member, "addr", l.endpoint.Addr, "err", err)
	l.Admission().endAttempt(failed)
	l.Release()
}

// FailHandshake records a failed handshake and releases the endpoint, as [Lease.Fail] does for a connect. If the server
// may have received the request, a retry will not reach the same server by another route through the cluster.
func (l *Lease) FailHandshake(err error) {
	if !isConnectError(err) {
		l.noteReceived()
	}
	l.Fail(err)
}

func (l *Lease) noteReceived() {
	if r := l.retryState(); l.pool.peers != nil && !l.endpoint.isIn(r.received) {
		r.received = append(r.received, l.endpoint)
	}
}

// wouldRepeat reports whether e is another route to a server that may already have received the client's request.
func (r *retryState) wouldRepeat(e *Endpoint) bool {
	return r != nil && slices.ContainsFunc(r.received, func(other *Endpoint) bool {
		return other.isSameServer(e) && other.endpointState != e.endpointState
	})
}

// isConnectError reports whether err proves that no connection to the server was established.
func isConnectError(err error) bool {
	var timeout interface{ NotConnected() }
	causes := []error{ErrRelay, syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EACCES, syscall.EPERM}
	return errors.As(err, &timeout) || slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// onRelayed counts a backend connection made through another cluster member. The first such connection proves that the
// backend is running, so the direct path is probed again at once.
func (p *Pool) onRelayed() {
	p.relays.connections.Add(1)
	if now := time.Now(); p.relays.engaged.Load() && p.relays.since.CompareAndSwap(nil, &now) {
		p.health.retest(now)
	}
}

// RelayedTo returns the backend's address if the connection goes through another cluster member, and the zero address
// otherwise.
func (l *Lease) RelayedTo() netip.AddrPort {
	if l.endpoint == nil || !l.endpoint.IsRelayed() {
		return netip.AddrPort{}
	}
	return l.endpoint.Addr
}

// RestoreRoute attaches the lease to a connection to the backend uri that has survived a binary upgrade. peer is the
// socket's remote address. If that is a relaying cluster member, relayedTo is the backend's address, and the endpoint
// cannot be dialed again. Otherwise relayedTo is zero.
func (l *Lease) RestoreRoute(uri string, peer, relayedTo netip.AddrPort) {
	if !relayedTo.IsValid() {
		l.Restore(uri, peer)
		return
	}
	p := l.pool
	p.relays.inherited.LoadOrStore(peer, nil)
	l.restoreAt(p.relays.inherit(p.Lookup(uri, netip.AddrPort{}).Backend, Route{Via: peer, Addr: relayedTo}))
}

// A directCheck probes the backends once more before the first client is relayed through another member. After a
// backend restarts, one member notices first and offers to relay, although the others could now connect directly too. A
// WebSocket relayed at that moment would needlessly depend on that member for its whole life.
type directCheck struct {
	running atomic.Bool
	failed  atomic.Pointer[time.Time] // when the latest check failed; nil if none has since other members began to offer relays
}

// mayRelay reports whether a direct connection has failed recently enough to justify relaying l. If not, it starts a
// directCheck, for which the client has to wait up to retestTime.
func (p *Pool) mayRelay(l *Lease) bool {
	c := &p.relays.check
	failed := c.failed.Load()
	checkJustFailed := failed != nil && time.Since(*failed) < routeInterval
	if checkJustFailed || l.retry.wasJustRefused() {
		return true
	}
	h := &p.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx == nil || h.ctx.Err() != nil { // the health checker is not running
		return true
	}
	if c.running.CompareAndSwap(false, true) {
		h.tasks.Go(p.checkDirectPath)
	}
	return false
}

// wasJustRefused reports whether a direct connection attempt has failed since the client last waited. A timeout does
// not count, because the backend may have recovered since the last SYN.
func (r *retryState) wasJustRefused() bool {
	return r != nil && len(r.failed.list) > 0 && outage.ResultOf(r.err) != outage.Timeout
}

// checkDirectPath checks whether the backends are directly reachable again. It probes all of them, repeats the DNS
// lookup of those for which another member knows a different address, and then serves the wait queue.
func (p *Pool) checkDirectPath() {
	ctx, cancel := runclock.WithTimeout(p.health.ctx, retestTime)
	defer cancel()
	var checks sync.WaitGroup
	for _, b := range p.backends {
		checks.Go(func() { _ = b.Recheck(ctx) }) // ignore the error: Recheck stores the result in the endpoints
		r := p.current()
		if slices.ContainsFunc(p.peers.Routes(b), func(route Route) bool { return r.listedAt(b, route.Addr) == nil }) {
			checks.Go(func() { b.Discover(ctx) })
		}
	}
	checks.Wait()
	if now := time.Now(); p.isCutOff() {
		p.relays.check.failed.Store(&now)
	}
	p.relays.check.running.Store(false)
	p.queue.dispatch()
}
