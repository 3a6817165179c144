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
)

// Options configure a [Pool]. The zero value sends every client to the first healthy endpoint.
type Options struct {
	Policy  Policy
	Sticky  Sticky // for the policy Hash
	Weights []int  // by backend, nil for equal weights; 0 marks a backup
	Maximum int    // leases on one endpoint; 0 is unlimited
	Rate    int    // new leases a second on one endpoint; 0 is unlimited

	ActiveChecks bool          // healthy endpoints are probed too, and must respond
	MaxBackoff   time.Duration // between two probes of an endpoint that is down; 0 is 15 s
	// OnAvailability, if set, is called when the last endpoint has gone down and when the first has come up again. It
	// is also called at the start if none is up. It runs on the health checker's goroutine.
	OnAvailability func(up bool)

	Owner any // the service that dials the backends; see Lease.Owner
}

// A Pool holds the backends of one service. Its methods are safe for any goroutine, and only Stop blocks.
type Pool struct {
	o        Options
	backends []*Backend
	removed  *Backend // stands for those that a reload has removed while they had clients

	resolved  atomic.Pointer[resolution]
	resolving sync.Mutex    // held while resolved is replaced; nobody waits for it
	round     atomic.Uint64 // virtual time of the round robin: the turn of the endpoint that was picked last

	retestUntil atomic.Int64 // in Unix nanoseconds; see onLastResort

	family *family
	queue  waitQueue
	health healthChecker
}

// A resolution lists the endpoints of a pool at one time. It is immutable.
type resolution struct {
	endpoints []*Endpoint // in the order of the backends
	retired   []*Endpoint // have left the DNS but still have leases, which count if the address returns
	complete  bool        // every backend has an address
	at        time.Time
}

// resolveInterval is how long a resolution is used.
const resolveInterval = time.Second

// New returns a pool that owns the given backends. Those without statistics get some that report to log.
func New(backends []*Backend, o Options, log *slog.Logger) *Pool {
	o.MaxBackoff = cmp.Or(o.MaxBackoff, defaultMaxBackoff)
	p := &Pool{o: o, backends: backends}
	p.removed = &Backend{Stats: outage.New(log, "a former backend"), Index: -1, pool: p}
	for i, b := range backends {
		b.pool, b.Index, b.weight = p, i, 1
		if o.Weights != nil {
			b.weight = float64(o.Weights[i])
		}
		if b.Stats == nil {
			b.Stats = outage.New(log, b.URI)
		}
	}
	p.queue.pool, p.health.pool, p.family = p, p, newFamily(p)
	p.resolved.Store(p.resolve(new(resolution)))
	return p
}

// Start starts the health checks.
func (p *Pool) Start() { p.health.start() }

// Stop ends the health checks and the logging of failures. Leases stay valid.
func (p *Pool) Stop() {
	p.health.stop()
	p.family.remove(p)
	for _, b := range p.backends {
		b.Close()
	}
	p.removed.Close()
}

// Backends returns the backends in the order of the configuration.
func (p *Pool) Backends() []*Backend { return p.backends }

// Endpoints returns the current endpoints. The caller must not change the slice.
func (p *Pool) Endpoints() []*Endpoint {
	r := p.resolved.Load()
	if r.complete && time.Since(r.at) < resolveInterval || !p.resolving.TryLock() {
		return r.endpoints
	}
	defer p.resolving.Unlock()
	r = p.resolve(p.resolved.Load())
	p.resolved.Store(r)
	return r.endpoints
}

// resolve lists the current addresses of all backends. Endpoints that old has keep their state.
func (p *Pool) resolve(old *resolution) *resolution {
	r := &resolution{complete: true, at: time.Now()}
	known := slices.Concat(old.endpoints, old.retired)
	for _, b := range p.backends {
		addrs := b.Addrs()
		r.complete = r.complete && len(addrs) > 0
		for _, addr := range addrs {
			if find(r.endpoints, b, addr) != nil {
				continue
			}
			e := find(known, b, addr)
			if e == nil {
				e = newEndpoint(b, addr)
			}
			r.endpoints = append(r.endpoints, e)
		}
	}
	r.retired = slices.DeleteFunc(known, func(e *Endpoint) bool { return e.Leases() == 0 || slices.Contains(r.endpoints, e) })
	return r
}

func find(list []*Endpoint, b *Backend, addr netip.AddrPort) *Endpoint {
	for _, e := range list {
		if e.Backend == b && e.Addr == addr {
			return e
		}
	}
	return nil
}

// Lookup returns the endpoint of a backend at addr, for [Lease.AcquireAt]. If the pool has no such address or backend,
// the endpoint is one that no policy picks, and a backend that is not configured has the Index -1.
func (p *Pool) Lookup(uri string, addr netip.AddrPort) *Endpoint {
	i := slices.IndexFunc(p.backends, func(b *Backend) bool { return b.URI == uri })
	if i < 0 {
		return newEndpoint(p.removed, addr)
	}
	if e := find(p.Endpoints(), p.backends[i], addr); e != nil {
		return e
	}
	return newEndpoint(p.backends[i], addr)
}

// Healthy reports whether any endpoint is up and not drained. Without [Pool.Monitor], the result may not change until
// a client comes.
func (p *Pool) Healthy() bool {
	return slices.ContainsFunc(p.Endpoints(), func(e *Endpoint) bool {
		b := e.Backend
		return !b.Drained() && !e.down.Load() && (b.Probe != nil || b.Up())
	})
}

// Monitor has the pool probe its endpoints even while no clients come, so that [Pool.Healthy] stays current.
func (p *Pool) Monitor() {
	p.health.monitored.Store(true)
	p.health.wake()
}
