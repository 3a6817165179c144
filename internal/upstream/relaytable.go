package upstream

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// routeInterval is how long the list of routes through other cluster members is cached, so that a storm of clients
	// does not rebuild it for each.
	routeInterval = 100 * time.Millisecond
	// refusalPenalty is how long a route through another member is avoided after a refused connection. It is short,
	// since trying the route again costs only a round trip.
	refusalPenalty = time.Second
	// timeoutPenalty is how long a route through another member is avoided after a timeout. It is long, since trying
	// the route again may cost a client seconds.
	timeoutPenalty = 10 * time.Second
	// maxHoldDown caps the hold-down, the time for which relaying continues after the direct path has recovered. The
	// hold-down is as long as the outage was, so that a flapping path gets no clients.
	maxHoldDown = 10 * time.Second
)

// A relayTable holds a service's routes to its backends through other cluster members. New clients use them only while
// no backend is directly reachable, and for a short hold-down time afterwards.
type relayTable struct {
	engaged atomic.Bool               // relaying is on: no backend is directly reachable, or one has only just recovered
	since   atomic.Pointer[time.Time] // when the first connection of this outage was relayed; nil before that
	list    atomic.Pointer[relayList] // the cached best route to each backend address; nil if outdated
	check   directCheck

	connections, failures, retirements atomic.Uint64

	inherited sync.Map // the addresses of the members that relay connections inherited in a binary upgrade

	mu        sync.Mutex // held to replace list; guards the fields below
	endpoints map[routeKey]*Endpoint
	retired   []retiredRelay
	recovered time.Time // when a backend became directly reachable again; zero during the outage
}

type routeKey struct {
	backend *BackendState
	addr    netip.AddrPort
	member  string
}

// A relayList caches the best route through another cluster member for each backend address. It is immutable.
type relayList struct {
	pool *Pool
	resolution
}

// isFresh reports whether the cached list may still be used. An empty one expires as soon as a member offers a relay.
func (l *relayList) isFresh() bool {
	if time.Since(l.at) >= routeInterval {
		return false
	}
	return len(l.endpoints) > 0 || !l.pool.HasRelay()
}

// A relayState is the extra state of an endpoint that is reached through another cluster member.
type relayState struct {
	Route
	retired    atomic.Bool // the route is no longer offered or needed, so its connections are not reused
	penaltyEnd time.Time   // when the route may be used again after a failure; guarded by relayTable.mu
}

// newRelayedEndpoint returns an endpoint that reaches b through another cluster member, by r. Its traffic is left out
// of the per-address statistics.
func newRelayedEndpoint(b *Backend, r Route) *Endpoint {
	e := newEndpoint(b, r.Addr, &meter{stats: b.pool.unlisted().stats})
	e.relay = &relayState{Route: r}
	return e
}

// A RelayStatus says whether a service reaches its backends through other cluster members, through which, and for how
// many clients.
type RelayStatus struct {
	Since   time.Time // zero unless clients are being served through other members
	Members []string  // the members through which new connections go
	// Clients counts the relayed clients by the cluster address of their member. Some may remain after the direct path
	// has recovered.
	Clients map[netip.AddrPort]int

	Connections, Failures uint64 // the total numbers of relayed connections and of failed relays
	Retirements           uint64 // the number of withdrawn routes; when it rises, idle connections over them should be closed
}

// RelayStatus refreshes the relay table and returns its status. Call it about once a second, so that relaying ends even
// if no client comes.
func (p *Pool) RelayStatus() (s RelayStatus) {
	t := &p.relays
	if p.isRelayEngaged() || p.shouldEngageRelay() {
		for _, e := range p.relayedEndpoints().endpoints {
			s.Members = append(s.Members, e.relay.Member)
		}
		slices.Sort(s.Members)
		s.Members = slices.Compact(s.Members)
	}
	if since := t.since.Load(); since != nil && len(s.Members) > 0 {
		s.Since = *since
	}
	s.Clients = t.clientsByMember()
	s.Connections, s.Failures, s.Retirements = t.connections.Load(), t.failures.Load(), t.retirements.Load()
	return s
}

func (p *Pool) isRelayEngaged() bool { return p.peers != nil && p.relays.engaged.Load() }

func (p *Pool) shouldEngageRelay() bool { return p.peers != nil && p.isCutOff() }

func (p *Pool) relayedEndpoints() *resolution {
	t := &p.relays
	if l := t.list.Load(); l != nil && l.pool == p && t.engaged.Load() && l.isFresh() {
		return &l.resolution
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !p.IsActive() {
		return new(resolution)
	}
	l, previous := &relayList{pool: p, resolution: resolution{at: time.Now()}}, t.endpoints
	t.endpoints = make(map[routeKey]*Endpoint)
	if t.engage(p.isCutOff(), l.at) {
		for _, b := range p.backends {
			l.endpoints = append(l.endpoints, t.addRoutes(b, previous, l.at)...)
		}
	}
	for key, e := range previous {
		if t.endpoints[key] == nil {
			t.retire(e)
			t.retirements.Add(1)
		}
	}
	if len(l.endpoints) == 0 {
		t.since.Store(nil)
		t.check.failed.Store(nil)
	}
	l.candidates = l.endpoints
	t.list.Store(l)
	return &l.resolution
}

// onReload drops the cached routes after a configuration reload. Unless hasPeers is set, it also turns relaying off.
func (t *relayTable) onReload(hasPeers bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list.Store(nil)
	if !hasPeers {
		t.endpoints, t.retired = nil, nil
		t.engaged.Store(false)
		t.since.Store(nil)
	}
}

// engage decides, stores and reports whether to relay through other cluster members: while no backend is directly
// reachable (cutOff), and afterwards for as long as that outage lasted, up to maxHoldDown. The caller must hold t.mu.
func (t *relayTable) engage(cutOff bool, now time.Time) bool {
	engaged := cutOff
	if since := t.since.Load(); cutOff || since == nil {
		t.recovered = time.Time{}
	} else {
		if t.recovered.IsZero() {
			t.recovered = now
		}
		engaged = now.Sub(t.recovered) < min(t.recovered.Sub(*since), maxHoldDown)
	}
	t.engaged.Store(engaged)
	return engaged
}

// addRoutes adds an endpoint for each route to b through another cluster member, reusing those in previous. It returns
// the best for each address: the first that has not failed lately, or the one whose penalty ends first. The caller must
// hold t.mu.
func (t *relayTable) addRoutes(b *Backend, previous map[routeKey]*Endpoint, now time.Time) (best []*Endpoint) {
	for _, r := range b.pool.peers.Routes(b) {
		key := routeKey{b.BackendState, r.Addr, r.Member}
		e := previous[key]
		if e == nil {
			e = newRelayedEndpoint(b, r)
		} else if e.Backend != b {
			e = &Endpoint{Backend: b, Addr: r.Addr, endpointState: e.endpointState}
		}
		t.endpoints[key] = e
		if now.Before(e.relay.penaltyEnd) {
			e.apply(connectionFailed)
		} else {
			e.apply(recovered)
		}
		switch last := len(best) - 1; {
		case last < 0 || best[last].Addr != r.Addr:
			best = append(best, e)
		case best[last].isDown() && e.relay.penaltyEnd.Before(best[last].relay.penaltyEnd):
			best[last] = e
		}
	}
	return best
}

// penalize marks e, a route through another cluster member, down for the time penalty. It is not probed: that member
// checks the backend.
func (t *relayTable) penalize(e *Endpoint, penalty time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e.relay.penaltyEnd = time.Now().Add(penalty)
	t.list.Store(nil)
}
