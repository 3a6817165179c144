package upstream

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// Options configure a [Pool]. The zero value sends every client to the first healthy endpoint.
type Options struct {
	Policy  Policy
	Sticky  Sticky // for the policy Hash
	Weights []int  // by backend, nil for equal weights; 0 marks a backup
	Maximum int    // leases on one endpoint; 0 is unlimited
	Rate    int    // new leases a second on one endpoint; 0 is unlimited
	// DrainKeepsSessions lets sessions that are pinned to a drained endpoint go on there; see [Drain].
	DrainKeepsSessions bool

	ActiveChecks bool // healthy endpoints are probed too, and must respond
	// RefuseUnhealthy keeps clients from endpoints that fail their active check even if no other is left.
	RefuseUnhealthy bool
	MaxBackoff      time.Duration // between two probes of an endpoint that is down; 0 is 15 s
	// OnAvailability, if set, is called when the last endpoint has gone down and when the first has come up again. It
	// is also called at the start if none is up. It runs on the health checker's goroutine.
	OnAvailability func(up bool)

	Resolver *resolver.Resolver // is told of endpoints that fail; may be nil
	Hosts    []string           // by backend: the name that Resolver has for it; see omitted.go
	State    *State             // of the service; nil is a new one
	Accepts  []string           // URIs of the service; waiting clients follow a reload to a pool that has all of them
	Owner    any                // the service that dials the backends; see Lease.Owner
}

// A Pool holds the backends of one service in one configuration. Its methods are safe for any goroutine, and only Stop
// blocks.
type Pool struct {
	*State
	o         Options
	view      View // zero without one
	log       *slog.Logger
	backends  []*Backend
	peers     Peers       // nil without relays
	monitored atomic.Bool // see Monitor

	resolved     atomic.Pointer[resolution]
	resolving    sync.Mutex  // held while resolved is replaced, which never waits for DNS
	awaitsLookup atomic.Bool // see lookUpAgain
}

// A resolution lists the endpoints of a pool at one time. It is immutable.
type resolution struct {
	endpoints []*Endpoint // in the order of the backends
	retired   []*Endpoint // have left the DNS but still have leases or sticky sessions

	// Of the addresses that the resolver remembers; see omitted.go.
	omitted    []*Endpoint // by answers that seem partial
	removed    []*Endpoint // from a complete answer
	failed     []*Endpoint // are not used until DNS lists them again
	dead       []*Endpoint // those of failed that probably still belong to the name
	candidates []*Endpoint // endpoints, omitted and removed, in this order

	complete bool // every backend has an address
	at       time.Time
}

// all returns every endpoint whose state the pool remembers. One may occur twice.
func (r *resolution) all() []*Endpoint { return slices.Concat(r.endpoints, r.retired, r.failed) }

// resolveInterval is how long a resolution is used.
const resolveInterval = 250 * time.Millisecond

// New returns a pool that owns the given backends, and logs their outages. The first pool of a [State] is active at once.
// A later one must not be used before [Pool.Activate].
func New(backends []*Backend, o Options, log *slog.Logger) *Pool {
	o.MaxBackoff = cmp.Or(o.MaxBackoff, defaultMaxBackoff)
	if o.State == nil {
		o.State = NewState()
	}
	p := &Pool{State: o.State, o: o, log: log, backends: backends}
	for i, b := range backends {
		b.pool, b.Index, b.weight = p, i, 1
		if o.Weights != nil {
			b.weight = float64(o.Weights[i])
		}
		if b.BackendState == nil {
			b.BackendState = p.backend(b.URI, log)
		}
	}
	p.resolved.Store(new(resolution))
	if p.active.Load() == nil {
		p.activate()
	}
	return p
}

// Start starts the health checks, unless an earlier pool has.
func (p *Pool) Start() { p.health.start() }

// Stop ends the health checks and the logging of failures, except for what another pool that is active still needs.
// Leases stay valid.
func (p *Pool) Stop() {
	active := p.active.Load()
	if active == p {
		p.health.stop()
		p.removed.Close()
	}
	for _, b := range p.backends {
		if active == p || !active.has(b.BackendState) {
			b.Close()
		}
	}
}

func (p *Pool) has(state *BackendState) bool {
	return slices.ContainsFunc(p.backends, func(b *Backend) bool { return b.BackendState == state })
}

// backendAt returns the backend that the pool or its view knows by that URI, or nil.
func (p *Pool) backendAt(uri string) *Backend {
	if i := slices.IndexFunc(p.backends, func(b *Backend) bool { return b.URI == uri || p.hasView() && b.viewURI == uri }); i >= 0 {
		return p.backends[i]
	}
	return nil
}

// Backends returns the backends in the order of the configuration.
func (p *Pool) Backends() []*Backend { return p.backends }

// Endpoints returns the current endpoints. The caller must not change the slice.
func (p *Pool) Endpoints() []*Endpoint { return p.current().endpoints }

// current returns the resolution, which it renews when that is due.
func (p *Pool) current() *resolution {
	r := p.resolved.Load()
	if len(r.endpoints) == 0 {
		p.resolving.Lock() // a stale empty list would fail the request
	} else if r.complete && time.Since(r.at) < resolveInterval || !p.resolving.TryLock() {
		return r
	}
	defer p.resolving.Unlock()
	old := p.resolved.Load()
	r = p.resolve(old)
	p.resolved.Store(r)
	if p.o.ActiveChecks && !slices.Equal(r.endpoints, old.endpoints) || r.changesOmitted(old) {
		p.health.wake() // a new endpoint waits for its first probe
	}
	return r
}

// resolve lists the current addresses of all backends. Endpoints that old has keep their state; old may be the
// resolution of an earlier pool.
func (p *Pool) resolve(old *resolution) *resolution {
	r := &resolution{complete: true, at: time.Now()}
	known := old.all()
	for _, b := range p.backends {
		addrs, omitted := p.addresses(b)
		r.complete = r.complete && len(addrs) > 0
		for _, addr := range addrs {
			if find(r.endpoints, b, addr) == nil {
				r.endpoints = append(r.endpoints, b.endpointAt(addr, known))
			}
		}
		r.addOmitted(b, addrs, omitted, known)
		for _, e := range known {
			if e.Backend.BackendState == b.BackendState && (e.Leases() > 0 || r.at.Sub(e.adopted) < resolveInterval) && !slices.Contains(addrs, e.Addr) && !e.isIn(r.retired) {
				r.retired = append(r.retired, b.endpointAt(e.Addr, known))
			}
		}
	}
	r.candidates = slices.Concat(r.endpoints, r.omitted, r.removed)
	if len(known) > 0 {
		p.noteArrivals(r.candidates, old.candidates)
	}
	return r
}

// noteArrivals has the endpoints that a reload or the DNS has added tested before they get clients.
func (p *Pool) noteArrivals(endpoints, before []*Endpoint) {
	changed := len(endpoints) != len(before)
	for i, e := range endpoints {
		if i < len(before) && before[i].endpointState == e.endpointState || e.isIn(before) {
			continue
		}
		changed = true
		e.untested.Store(p.o.ActiveChecks)
	}
	if changed {
		p.noteRoutingChange()
	}
}

// endpointAt returns the endpoint of b at addr, with the state that it has in known, if it is there.
func (b *Backend) endpointAt(addr netip.AddrPort, known []*Endpoint) *Endpoint {
	switch e := find(known, b, addr); {
	case e == nil:
		return newEndpoint(b, addr, &meter{stats: b.At(addr)})
	case e.Backend == b:
		return e
	default:
		return &Endpoint{Backend: b, Addr: addr, endpointState: e.endpointState}
	}
}

func find(list []*Endpoint, b *Backend, addr netip.AddrPort) *Endpoint {
	for _, e := range list {
		if e.Backend.BackendState == b.BackendState && e.Addr == addr {
			return e
		}
	}
	return nil
}

// Lookup returns the endpoint of a backend at addr, for [Lease.AcquireAt]. If the pool has no such address or backend,
// the endpoint is one that no policy picks, and a backend that is not configured has the Index -1.
func (p *Pool) Lookup(uri string, addr netip.AddrPort) *Endpoint {
	b := p.backendAt(uri)
	if b == nil {
		return newEndpoint(&Backend{URI: uri, Index: -1, BackendState: p.removed, pool: p}, addr, &p.unlisted)
	}
	if e := find(p.Endpoints(), b, addr); e != nil {
		return e
	}
	if !addr.IsValid() {
		return newEndpoint(b, addr, &p.unlisted)
	}
	return p.adopt(b, addr)
}

// maxAdopted bounds the retired endpoints to which Lookup adds.
const maxAdopted = 1024

// adopt returns the retired endpoint of b at addr, and adds it if necessary, so that operators see its clients.
func (p *Pool) adopt(b *Backend, addr netip.AddrPort) *Endpoint {
	p.resolving.Lock()
	defer p.resolving.Unlock()
	r := *p.resolved.Load()
	if e := cmp.Or(find(r.retired, b, addr), find(r.endpoints, b, addr), find(r.failed, b, addr)); e != nil {
		return e
	}
	if len(r.retired) >= maxAdopted {
		return newEndpoint(b, addr, &p.unlisted)
	}
	e := b.endpointAt(addr, nil)
	e.adopted = time.Now()
	r.retired = append(slices.Clip(r.retired), e)
	p.resolved.Store(&r)
	return e
}

// Healthy reports whether any endpoint is up and not drained. Without [Pool.Monitor], the result may not change until
// a client comes.
func (p *Pool) Healthy() bool {
	return slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		b := e.Backend
		return !e.Drained() && !e.down.Load() && (b.Probe != nil || b.Up())
	})
}

// Monitor has the pool probe its endpoints even while no clients come, so that [Pool.Healthy] stays current.
func (p *Pool) Monitor() {
	p.monitored.Store(true)
	p.health.wake()
}

// Unavailable reports whether probes have confirmed that all endpoints are down. It is false without
// Options.OnAvailability, which announces each change.
func (p *Pool) Unavailable() bool {
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	return p.o.OnAvailability != nil && p.health.unavailable
}
