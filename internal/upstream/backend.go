package upstream

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// Stats counts the connections and failures of a backend, and logs its outages.
type Stats = outage.Stats

// A ProbeFunc is a health check. It returns nil if the server at addr would serve a client, and may block until ctx is
// done.
type ProbeFunc func(ctx context.Context, addr netip.AddrPort) error

// ErrNoResponse is the error of a probe that has connected, but has timed out waiting for the response.
var ErrNoResponse = fmt.Errorf("%w", os.ErrDeadlineExceeded)

// A Backend is one configured upstream server, whose name may have several addresses. Its exported fields do not
// change once it belongs to a pool.
type Backend struct {
	URI string
	// Addrs returns the current addresses. It is called on event loops and must not block.
	Addrs func() []netip.AddrPort
	// Probe is the health check. Without one, endpoints are never marked down, since nothing would mark them up.
	Probe     ProbeFunc
	Datagrams bool // the backend speaks UDP, where a successful probe proves nothing
	HTTP      bool // the backend speaks HTTP, so its latency is the time to a response rather than to a connection
	Opaque    bool // the gateway sees no status in the replies of the backend, as with plain TCP

	*BackendState     // if nil, [New] finds the state by the backend's URI
	Index         int // the position in [Pool.Backends]; set by [New]

	pool   *Pool // nil for the source of a broadcast service that connects to the gateway instead of being dialed
	weight float64
}

// A BackendState is the part of a backend that outlasts reloads. It identifies the backend across configurations.
type BackendState struct {
	*Stats
	drains    atomic.Pointer[Drains]
	history   history
	viewStats atomic.Pointer[Stats]
}

// NewBackendState returns the state of a backend that has not been used yet. Its outages go to log.
func NewBackendState(log *slog.Logger, uri string) *BackendState {
	return &BackendState{Stats: outage.New(log, uri)}
}

func (b *Backend) endpoints() []*Endpoint { return b.pool.current().of(b).endpoints }

// InRotation reports whether any address of the backend is not marked down.
func (b *Backend) InRotation() bool {
	return b.pool != nil && slices.ContainsFunc(b.endpoints(), func(e *Endpoint) bool { return !e.isDown() })
}

// Leases yields each address of the backend, with the number of clients that use it or are connecting to it.
func (b *Backend) Leases() iter.Seq2[netip.AddrPort, int] {
	return func(yield func(netip.AddrPort, int) bool) {
		if b.pool == nil {
			return
		}
		for _, e := range b.endpoints() {
			if !yield(e.Addr, e.Leases()) {
				return
			}
		}
	}
}

// canVerify reports whether a probe can tell if the backend works.
func (b *Backend) canVerify() bool { return b.Probe != nil && !b.Datagrams }

// Check probes all addresses of the backend in parallel, except drained ones, for the doctor command. It returns an
// error for each unreachable address, and an error for the backend if all are unreachable. An inconclusive probe is not
// an error. Failures are added to the statistics, so that the health checker follows them up.
func (b *Backend) Check(ctx context.Context, timeout time.Duration) (failures map[netip.AddrPort]error, err error) {
	if !b.canVerify() {
		return nil, nil
	}
	probeCtx, cancel := runclock.WithTimeout(ctx, timeout)
	defer cancel()
	began, endpoints := time.Now(), b.endpoints()
	results := make([]error, len(endpoints))
	var probes sync.WaitGroup
	for i, e := range endpoints {
		if !e.Drained() {
			probes.Go(func() { results[i] = b.Probe(probeCtx, e.Addr) })
		}
	}
	probes.Wait()
	failures, err = make(map[netip.AddrPort]error), outage.ErrUnknownName
	for i, e := range slices.Backward(endpoints) {
		switch result := results[i]; {
		case e.Drained(), errors.Is(result, ErrNoResponse), ctx.Err() != nil, outage.Exhausted(result), e.timedOutUnderLoad(result, began):
		case result == nil:
			e.stats.Probed(nil)
		default:
			e.stats.Probed(result)
			failures[e.Addr], err = result, result
		}
	}
	if len(failures) < len(endpoints) {
		return failures, nil
	}
	b.Probed(err)
	return failures, err
}

// maxVerified is how many addresses of one backend [Backend.Verify] probes.
const maxVerified = 16

type verificationKey struct{}

// IsVerification reports whether ctx is that of a probe by [Backend.Verify]. Such a probe should pass only if the
// response shows that the server works, and may be strict, since a bad response marks nothing down.
func IsVerification(ctx context.Context) bool { return ctx.Value(verificationKey{}) != nil }

// Verify probes endpoints of the backend in parallel, and returns the results. A probe that has not ended when ctx is
// done fails with [ErrNoResponse]. Only successes are recorded, so a standby that is stopped on purpose raises no
// alarm.
func (b *Backend) Verify(ctx context.Context, endpoints []*Endpoint) (results map[*Endpoint]error) {
	if !b.canVerify() {
		return nil
	}
	ctx = context.WithValue(ctx, verificationKey{}, true)
	endpoints = endpoints[:min(len(endpoints), maxVerified)]
	h, probed := &b.pool.health, make([]probeResult, len(endpoints))
	var probes sync.WaitGroup
	for i, e := range endpoints {
		h.mu.Lock()
		probed[i] = probeResult{generation: e.probe.generation, began: time.Now()}
		h.mu.Unlock()
		probes.Go(func() {
			if probed[i].err = b.Probe(ctx, e.Addr); probed[i].err != nil && (ctx.Err() != nil || isConnectTimeout(probed[i].err)) {
				probed[i].err = ErrNoResponse
			}
		})
	}
	probes.Wait()
	results = make(map[*Endpoint]error)
	for i, e := range endpoints {
		if results[e] = probed[i].err; results[e] == nil {
			_ = h.record(e, probed[i])
		}
	}
	return results
}

// IsAbsent reports whether the error of a probe proves that no server can be reached at its address.
func IsAbsent(err error) bool {
	result := connectResultOf(err)
	return result == refused || result == unreachable || errors.Is(err, syscall.ENOENT)
}

// Recheck probes the backend immediately, ignoring its backoff. It waits until an endpoint is up, all have failed, or
// ctx is done. Probes that finish later are still recorded. It returns nil if the backend is up, or if it cannot be
// checked by a probe.
func (b *Backend) Recheck(ctx context.Context) error { return b.recheck(ctx, b.endpoints(), b.Up) }

// Recheck probes this address immediately, ignoring its backoff, and waits for the result until ctx is done. It returns
// nil if the address is up, or if it cannot be checked by a probe.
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
				b.RecordSuccess() // record it again, in case another address has failed meanwhile
				return nil
			}
		case <-ctx.Done():
			if isUp() { // the probed URL may be a long poll, so a timeout is no failure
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
		now := time.Now()
		e.probe.inFlight, e.probe.began, e.probe.next = true, now, now
		generation := e.probe.generation
		h.tasks.Go(func() { results <- h.probe(e, generation, checkHealth) })
	}
	return results
}
