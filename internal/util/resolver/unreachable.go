package resolver

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

const (
	// SlowConnect is how long a connection attempt may take before its address counts as unreachable. The address of a
	// removed container often drops packets instead of refusing them, so the attempt would fail only at its timeout.
	SlowConnect = 500 * time.Millisecond
	// retryTime is how long lookups are repeated after the latest failure. It outlasts the backoff of health checks,
	// and replicas that start together join a name within it.
	retryTime = 30 * time.Second
)

// A retry repeats the lookup of a name after a failure. It goes on after the answer has changed, since further replicas
// may follow the first.
type retry struct {
	addr  netip.Addr // the unreachable address; zero if the name itself was missing
	until time.Time
	timer *time.Timer
}

// Unreachable reports that a connection to addr has failed or is slow. The names that have this address are looked up
// once a second, until 30 s after the last failure. It does not block. If such a lookup has just begun, it returns a
// channel that is closed when the lookup ends, and is worth waiting on for [Grace]. Otherwise it returns nil.
func (r *Resolver) Unreachable(addr netip.Addr) (lookedUp <-chan struct{}) {
	addr = addr.Unmap()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.names {
		if n.host == "localhost" || !slices.Contains(n.addrs, addr) { // localhost never moves, and often refuses at [::1]
			continue
		}
		n.startRetrying(addr)
		n.startIfAllowed()
		if n.pending != nil && time.Since(n.lookupStart) < Grace {
			lookedUp = n.pending.done
		}
	}
	return lookedUp
}

// startRetrying repeats the lookup for retryTime from now. Held lock: mu.
func (n *Name) startRetrying(unreachable netip.Addr) {
	if n.retry == nil {
		n.retry = &retry{timer: time.AfterFunc(minInterval, n.onRetry)}
	}
	n.retry.addr, n.retry.until = unreachable, time.Now().Add(retryTime)
}

// isRetryOver reports whether to stop repeating the lookup after a failure. A name with partial answers costs many
// queries per lookup, and its answer changes anyway, so its retries stop as soon as the unreachable address is gone.
func (n *Name) isRetryOver() bool {
	if n.retry == nil || time.Now().After(n.retry.until) {
		return true
	}
	return len(n.others) > 0 && !slices.Contains(n.addrs, n.retry.addr)
}

// wasMissing reports whether an earlier lookup left the name without an address, or said that it does not exist. A name
// server failure does not count for a name with addresses, since an overloaded server would then get even more queries.
func (n *Name) wasMissing() bool { return n.settled && len(n.addrs) == 0 || n.denial != nil }

func (n *Name) startIfAllowed() {
	if time.Since(n.lookupStart) >= minInterval {
		n.start()
	}
}

func (n *Name) onRetry() {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	if n.isRetryOver() {
		n.stopRetrying()
		return
	}
	n.startIfAllowed()
	next := time.Until(n.lookupStart.Add(minInterval))
	if next <= 0 { // the lookup in flight is slow
		next = minInterval
	}
	n.retry.timer.Reset(next)
}

func (n *Name) stopRetrying() {
	if n.retry != nil {
		n.retry.timer.Stop()
		n.retry = nil
	}
}

// Dial connects to addr with d, and reports it as unreachable if that fails or is slow.
func (r *Resolver) Dial(ctx context.Context, d *net.Dialer, network string, addr netip.AddrPort) (net.Conn, error) {
	slow := time.AfterFunc(SlowConnect, func() { r.Unreachable(addr.Addr()) })
	defer slow.Stop()
	conn, err := d.DialContext(ctx, network, addr.String())
	if err != nil && ctx.Err() == nil {
		r.Unreachable(addr.Addr())
	}
	return conn, err
}
