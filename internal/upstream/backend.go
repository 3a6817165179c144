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
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Stats count the connections and failures of a backend, and log its outages. Connected and Opened raise the gauge of
// open connections and Ended lowers it; Refused counts a failed dial, Failed the clients that were lost, Probed a probe,
// and Works a success, which ends an outage.
type Stats = outage.BackEnd

// A ProbeFunc reports whether the server at addr would serve a client. It may block until ctx ends.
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
	Datagrams bool // it speaks UDP, where a probe that succeeds proves nothing
	HTTP      bool // clients wait for responses, not only for connections

	*BackendState     // [New] looks it up by URI, unless it is set
	Index         int // in the pool; set by [New]

	pool   *Pool // nil for a source of a broadcast service that connects to the gateway
	weight float64
}

// A BackendState is the part of a backend that outlasts reloads. It identifies the backend across configurations.
type BackendState struct {
	*Stats
	drained atomic.Bool
	history history
}

// NewBackendState returns the state of a backend that has not been used yet. Its outages go to log.
func NewBackendState(log *slog.Logger, uri string) *BackendState {
	return &BackendState{Stats: outage.New(log, uri)}
}

// A Leaseholder is the part of a service that holds the lease of one client.
type Leaseholder interface{ Lease() *Lease }

// Serves reports whether client is a [Leaseholder] that uses the backend or is connecting to it. It must be called on the
// client's event loop.
func (b *BackendState) Serves(client any) bool {
	h, ok := client.(Leaseholder)
	return ok && h.Lease().hasSlot && h.Lease().Backend().BackendState == b
}

// SetDrained takes the backend out of rotation, or puts it back with a slow start. Existing leases are not affected.
func (b *Backend) SetDrained(drained bool) {
	if b.drained.Load() && !drained {
		for _, e := range b.endpoints() {
			e.beginSlowStart()
		}
		defer b.pool.noteRoutingChange()
	}
	b.drained.Store(drained)
	b.pool.queue.dispatch()
}

// Drained reports whether an operator has taken the backend out of rotation.
func (b *BackendState) Drained() bool { return b.drained.Load() }

func (b *Backend) endpoints() (list []*Endpoint) {
	for _, e := range b.pool.Endpoints() {
		if e.Backend == b {
			list = append(list, e)
		}
	}
	return list
}

// InRotation reports whether any address of the backend is not marked down.
func (b *Backend) InRotation() bool {
	return b.pool != nil && slices.ContainsFunc(b.endpoints(), func(e *Endpoint) bool { return !e.down.Load() })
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

// Check probes all addresses of the backend at once, for the doctor command, and returns nil if one of them can be
// reached or if the result is inconclusive. A failure is counted, so that the health checker follows it up.
func (b *Backend) Check(ctx context.Context, timeout time.Duration) error {
	if !b.canVerify() {
		return nil
	}
	probeCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	addrs := b.Addrs()
	results := make(chan error, len(addrs))
	for _, addr := range addrs {
		go func() { results <- b.Probe(probeCtx, addr) }()
	}
	failure := outage.ErrUnknownName
	for range addrs {
		failure = <-results
		if failure == nil || errors.Is(failure, ErrNoResponse) || ctx.Err() != nil || outage.Exhausted(failure) {
			return nil
		}
	}
	b.Probed(failure)
	return failure
}
