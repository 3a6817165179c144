package upstream

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// Options configure a [Pool]. The zero value sends every client to the first healthy endpoint.
type Options struct {
	Policy  Policy
	Sticky  Sticky  // how the policy Hash recognizes a client
	Cookie  *Cookie // the gateway's own sticky cookie, or nil
	Weights []int   // the weight of each backend, or nil for equal weights; 0 marks a backup
	Maximum int     // the maximum number of leases per endpoint; 0 is unlimited
	Rate    int     // the maximum number of new leases per second and endpoint; 0 is unlimited
	// Unpaced turns off the automatic limits on connects and handshakes to an overloaded endpoint.
	Unpaced bool
	// Handshakes limits the unanswered WebSocket handshakes at one endpoint. With 0, only the automatic limit applies.
	Handshakes int
	// RetryStatus lists the statuses after which a request goes to another endpoint; see [Lease.RetryElsewhere].
	RetryStatus []int
	// DrainKeepsSessions lets sticky sessions keep using a drained endpoint; see [Drain].
	DrainKeepsSessions bool
	// Redials is how many times a refused connection is dialed again before its endpoint is marked down; see retry.go.
	Redials int
	// RetryDuration is how long a client waits while every endpoint refuses connections; see hold.go.
	RetryDuration time.Duration
	// SlowStart is how long an endpoint that has returned takes to reach its full share of requests; see slowstart.go.
	SlowStart time.Duration

	CheckOptions
	// OnAvailability, if set, is called when the last endpoint has gone down and when the first has come up again. It
	// is also called at the start if none is up. It runs on the health checker's goroutine.
	OnAvailability func(up bool)

	Shared
	Resolver *resolver.Resolver // notified of failing endpoints, so that it repeats their DNS lookup; may be nil
	Hosts    []string           // the host name of each backend, as Resolver knows it
	// DNSRetention is how long an address is remembered after DNS answers have stopped listing it. 0 means
	// [MaxDNSRetention], which is also the upper limit.
	DNSRetention time.Duration
	// State is shared with the pool's earlier configurations. With nil, it is that of the service's own pool in
	// ViewOptions.ViewState, or else new.
	State       *State
	ViewOptions // of the service whose own backends these are
}

// CheckOptions configure the health checks of a [Pool].
type CheckOptions struct {
	ActiveChecks bool // healthy endpoints are probed too, and must respond
	// ProbeInterval is the time between probes of an endpoint that is up, and caps the backoff. 0 means 5 s, and no
	// cap.
	ProbeInterval time.Duration
	ProbeTimeout  time.Duration // the timeout of one probe; 0 means 10 s
	// ProbeFailures and ProbePasses are the numbers of consecutive active health checks that mark an endpoint down and
	// up. 0 means 1.
	ProbeFailures, ProbePasses int
	// RefuseUnhealthy keeps clients away from endpoints that fail their active health check, even if no other endpoint
	// is left.
	RefuseUnhealthy bool
	MaxBackoff      time.Duration // the longest time between probes of an endpoint that is down; 0 means 15 s
}

// Shared is what all pools of a gateway know about backend addresses. Each field may be nil.
type Shared struct {
	// SilentFor returns the time since the host at an address last sent a TCP acknowledgment.
	SilentFor func(netip.AddrPort) time.Duration
	// Watches shares the early probes of an address that is down.
	Watches *outage.Watches
}

// A Pool holds the backends of one or more services in one configuration. Its methods are safe for any goroutine, and
// only Stop blocks.
type Pool struct {
	*State
	o         Options
	own       View // the view of the service whose own backends these are, and of callers that are no service
	log       *slog.Logger
	backends  []*Backend
	byURI     map[string]*Backend // the backends by URI; nil for a single backend
	created   time.Time
	peers     Peers       // the cluster members that can relay connections to the backends, or nil
	monitored atomic.Bool // endpoints are probed even while the service has no clients

	hasNameClash atomic.Bool // a backend has set a cookie with the name of a sticky cookie

	connectTimeout time.Duration // how long a client waits for a connect
	isReviewing    atomic.Bool   // a reload is still checking whether this configuration admits the waiting clients

	// Only the goroutine that builds or activates a configuration writes these.
	isShared     bool         // the pool has views besides its own
	isFresh      bool         // its State is new, and has inherited no health from another pool
	formerQueues []*waitQueue // where clients of its services may still wait, until EndReview

	resolved      atomic.Pointer[resolution]
	resolvedUntil atomic.Int64 // when the cached endpoint list expires, in nanoseconds since the pool's creation
	resolving     sync.Mutex   // held while the endpoint list is rebuilt, which never waits for DNS
	awaitsLookup  atomic.Bool  // a DNS lookup that a failure has triggered is in progress
}

// New returns a pool that owns the given backends, and logs their outages. The first pool of a [State] is active at
// once. A later one must not be used before [Pool.Activate].
func New(backends []*Backend, o Options, log *slog.Logger) *Pool {
	o.MaxBackoff = cmp.Or(o.MaxBackoff, defaultMaxBackoff)
	if o.Watches == nil {
		o.Watches = new(outage.Watches)
	}
	if o.State == nil {
		o.State = o.ViewState.ownState()
	}
	o.ViewState = cmp.Or(o.ViewState, &o.State.view)
	p := &Pool{State: o.State, o: o, log: log, backends: backends, created: time.Now()}
	p.own = View{Pool: p, service: o.ViewOptions}
	if len(backends) > 1 {
		p.byURI = make(map[string]*Backend)
	}
	for i, b := range backends {
		b.pool, b.Index, b.weight = p, i, 1
		if p.byURI != nil && p.byURI[b.URI] == nil {
			p.byURI[b.URI] = b
		}
		if o.Redials > 0 && b.Probe != nil {
			b.Probe = withRedials(b.Probe, o.Redials)
		}
		if o.Weights != nil {
			b.weight = float64(o.Weights[i])
		}
		if b.BackendState == nil {
			b.BackendState = p.backend(b.URI, log)
		}
	}
	p.resolved.Store(&resolution{byBackend: make([]backendEndpoints, len(backends))})
	if p.active.Load() == nil {
		p.isFresh = true
		p.activate()
	}
	o.ViewState.current.CompareAndSwap(nil, &p.own)
	return p
}

// Start starts the health checks, unless they are still running from before a configuration reload.
func (p *Pool) Start() { p.health.start() }

// Stop ends the health checks and the logging of failures. If a reload has replaced p, it only ends the logging of the
// backends that were removed. Leases stay valid.
func (p *Pool) Stop() {
	unused := p.backends
	if active := p.active.Load(); active == p {
		p.health.stop()
		p.stopped.Store(true)
		p.updateOrphanLogger()
	} else {
		unused = p.backendsNotIn(active)
	}
	for _, b := range unused {
		b.Close()
	}
}

func (p *Pool) backendsNotIn(other *Pool) []*Backend {
	shared := make(map[*BackendState]bool)
	for _, b := range other.backends {
		shared[b.BackendState] = true
	}
	return slices.DeleteFunc(slices.Clone(p.backends), func(b *Backend) bool { return shared[b.BackendState] })
}

// backendAt returns the backend with the given URI, or nil.
func (p *Pool) backendAt(uri string) *Backend {
	if len(p.backends) == 1 && p.backends[0].URI == uri {
		return p.backends[0]
	}
	return p.byURI[uri]
}

// Backends returns the backends in the order of the configuration.
func (p *Pool) Backends() []*Backend { return p.backends }

// Endpoints returns the current endpoints. The caller must not change the slice.
func (p *Pool) Endpoints() []*Endpoint { return p.current().endpoints }

// Lookup returns the endpoint of the backend uri at addr, for [Lease.AcquireAt]. If the pool has no such address or
// backend, it returns an endpoint that load balancing never picks. An unknown backend has the Index -1.
func (p *Pool) Lookup(uri string, addr netip.AddrPort) *Endpoint {
	b := p.backendAt(uri)
	if b == nil {
		return newEndpoint(&Backend{URI: uri, Index: -1, BackendState: p.ensureOrphanStats().removed, pool: p}, addr, p.unlisted())
	}
	if e := p.current().listedAt(b, addr); e != nil {
		return e
	}
	if !addr.IsValid() {
		return newEndpoint(b, addr, p.unlisted())
	}
	return p.adopt(b, addr)
}

// maxAdopted caps how many addresses a pool tracks that still have connections but are no longer in DNS. It bounds
// the memory and the status report of a name that rotates quickly.
const maxAdopted = 1024

// adopt returns an endpoint for addr, an address of b that is in use but not in DNS. It registers the endpoint if
// necessary, so that status reports show its clients.
func (p *Pool) adopt(b *Backend, addr netip.AddrPort) *Endpoint {
	p.resolving.Lock()
	defer p.resolving.Unlock()
	r := *p.resolved.Load()
	if e := cmp.Or(find(r.of(b).retired, b, addr), r.listedAt(b, addr), find(r.failed, b, addr)); e != nil {
		return e
	}
	if len(r.retired) >= maxAdopted {
		return newEndpoint(b, addr, p.unlisted())
	}
	e := b.endpointAt(addr, nil)
	e.adopted = time.Now()
	r.retired = append(slices.Clip(r.retired), e)
	r.byBackend = slices.Clone(r.byBackend)
	r.byBackend[b.Index].retired = append(slices.Clip(r.of(b).retired), e)
	p.resolved.Store(&r)
	return e
}

// Healthy reports whether any endpoint is up and not drained. Without [Pool.Monitor], the result may be stale until the
// next client arrives.
func (p *Pool) Healthy() bool {
	return slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		b := e.Backend
		if e.Drained() || e.isDown() {
			return false
		}
		return b.Probe != nil || b.Up()
	})
}

// Monitor makes the pool probe its endpoints even while it has no clients, so that [Pool.Healthy] stays current.
func (p *Pool) Monitor() {
	p.monitored.Store(true)
	for _, b := range p.backends {
		b.MarkUsed() // evaluations request the probes of an idle backend
	}
	p.health.wake()
}

// Unavailable reports whether probes have confirmed that all endpoints are down. It is false without
// Options.OnAvailability, which announces each change.
func (p *Pool) Unavailable() bool {
	p.health.mu.Lock()
	defer p.health.mu.Unlock()
	return p.o.OnAvailability != nil && p.health.unavailable
}

// A Usage counts the resources that the leases of a pool hold. It is zero while the service has no client.
type Usage struct {
	Slots      int
	Handshakes int // handshakes that await their response
	Waiting    int
	Dequeued   int // clients that have left the wait queue, and are still connecting
}

// Usage counts the clients that use, are connecting to or wait for the pool's backends. The counts are not read
// atomically.
func (p *Pool) Usage() (u Usage) {
	for _, e := range p.Endpoints() {
		_, unanswered := e.pacer.Handshakes.Status()
		u.Handshakes += unanswered
		u.Slots += e.Leases()
	}
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	u.Waiting, u.Dequeued = p.Waiting(), p.queue.connecting
	return u
}
