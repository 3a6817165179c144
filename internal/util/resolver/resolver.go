// Package resolver resolves the host names of backends, cluster seeds, tunnel endpoints and all other servers that a
// gateway uses. It is a cache in front of Go's resolver.
//
//   - A name has at most one lookup in flight, which all callers share. The lookup has no deadline of ours, so that it
//     reaches the second name server of resolv.conf when the first is silent, even after every caller has given up.
//   - A failed lookup keeps the last good answer, and nobody waits long for a name that has one.
//   - A name that DNS says does not exist loses its addresses after 10 s.
//   - An answer may be partial, so the addresses that it omits are remembered; see [Resolver.Omitted].
//   - When an address cannot be reached, its names are looked up once a second; see [Resolver.Unreachable].
//     So is the name of a backend that was missing, for 30 s after it has appeared.
package resolver

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// ttl is how long an answer is cached while its addresses work. Go's resolver does not report a record's own TTL.
	ttl = 30 * time.Second
	// minInterval is the minimum time between two lookups that are caused by failures.
	minInterval = time.Second
	// fileCacheTime is how long Go's resolver may go on using what it has read from the hosts file and resolv.conf.
	fileCacheTime = 5 * time.Second
	// Grace is how long a caller waits for a newer answer to a name that has been looked up before.
	Grace = 250 * time.Millisecond
	// NewNameTimeout is how long a start or a reload waits for a new name. With the default timeout of 5 s, it is
	// enough to reach the last of the three name servers that resolv.conf may list.
	NewNameTimeout = 12 * time.Second
)

// Default is the resolver of the process.
var Default = new(Resolver)

// A Resolver caches the addresses of host names. The zero value is ready to use, and is safe for any goroutine. Callers
// must not change the slices that it returns.
type Resolver struct {
	// System asks the name servers; nil means Go's resolver. Tests set it.
	System func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu      sync.Mutex
	names   map[string]*Name
	lookups []*lookup // in flight, the oldest first
}

// A lookup is one query in flight.
type lookup struct {
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{}
}

// Cached returns the known addresses of host without waiting, as an event loop needs them. settled is false until the
// first lookup has ended.
func (r *Resolver) Cached(host string) (addrs []netip.Addr, settled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.use(host)
	if n == nil {
		return nil, true
	}
	return n.addrs, n.settled
}

// Next is like Cached, but returns a single address, round-robin.
func (r *Resolver) Next(host string) (netip.Addr, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.use(host)
	if n == nil || len(n.addrs) == 0 {
		return netip.Addr{}, false
	}
	n.nextIndex = (n.nextIndex + 1) % len(n.addrs)
	return n.addrs[n.nextIndex], true
}

// Lookup returns the addresses of host, which may be a literal. It waits for a name that has none yet.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	addrs, err := r.lookup(ctx, host, false)
	if len(addrs) > 0 {
		return addrs, nil
	}
	return nil, err
}

// Refresh is like Lookup, for a caller that makes a lasting decision, such as where to listen or who may join a
// cluster. It always queries the name servers, and fails at once if they say that the name no longer exists.
func (r *Resolver) Refresh(ctx context.Context, host string) ([]netip.Addr, error) {
	addrs, err := r.lookup(ctx, host, true)
	if len(addrs) == 0 || isNotFound(err) {
		return nil, err
	}
	return addrs, nil
}

// Renew looks host up again if it is in the cache, and waits for the result until ctx ends.
func (r *Resolver) Renew(ctx context.Context, host string) {
	var pending *lookup
	r.mu.Lock()
	if n := r.names[host]; n != nil {
		n.start()
		pending = n.pending
	}
	r.mu.Unlock()
	_ = pending.wait(ctx) // on a timeout, the previous answer stays in use
}

// lookup returns the last good answer and the error of the latest lookup.
func (r *Resolver) lookup(ctx context.Context, host string, force bool) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr.Unmap()}, nil
	}
	r.mu.Lock()
	n := r.use(host)
	if n == nil {
		r.mu.Unlock()
		return r.Query(ctx, host)
	}
	if force {
		n.start()
	}
	pending, isKnown := n.pending, len(n.addrs) > 0
	if pending != nil && isKnown {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, r.graceEnd())
		defer cancel()
	}
	r.mu.Unlock()

	err := pending.wait(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		return n.addrs, &net.DNSError{Name: host, Err: "no name server has responded", IsTimeout: true, UnwrapErr: err}
	}
	return n.addrs, n.err
}

// graceEnd returns until when a caller waits for a name that has been looked up before. It counts from the oldest
// lookup in flight, so that a silent name server delays a reload once, and not once for each name. Held lock: mu.
func (r *Resolver) graceEnd() time.Time { return r.lookups[0].began.Add(Grace) }

// Prepare resolves the names of a configuration concurrently. It waits up to [NewNameTimeout] for new names and [Grace]
// for others. The answers expire early, since they may not reflect a recent edit of /etc/hosts or resolv.conf.
func (r *Resolver) Prepare(hosts ...string) {
	deadlines := make(map[*lookup]time.Time)
	r.mu.Lock()
	for _, host := range hosts {
		n := r.find(host)
		if n == nil {
			continue
		}
		n.recheck = time.Now().Add(fileCacheTime)
		n.start()
		if deadlines[n.pending] = n.pending.began.Add(NewNameTimeout); n.settled {
			deadlines[n.pending] = r.graceEnd()
		}
	}
	r.mu.Unlock()
	for pending, deadline := range deadlines {
		ctx, cancel := context.WithDeadline(context.Background(), deadline)
		_ = pending.wait(ctx) // a slow lookup continues in the background
		cancel()
	}
}

// wait returns when the lookup, which may be nil, or ctx has ended.
func (l *lookup) wait(ctx context.Context) error {
	if l == nil {
		return nil
	}
	select {
	case <-l.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Query asks the name servers, bypassing the cache, for a diagnosis of DNS itself.
func (r *Resolver) Query(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := r.lookupOnce(ctx, "ip", host, nil)
	return found.addrs, err
}

// lookupOnce looks host up once. Its error is "no such host" only if the name is gone; see [trace.correctError].
func (r *Resolver) lookupOnce(ctx context.Context, network, host string, sources []question) (answer, error) {
	var t trace
	system := r.System
	if system == nil {
		system = t.resolver().LookupNetIP
	}
	found, err := system(ctx, network, host)
	if err == nil && len(found) == 0 {
		err = notFound(host)
	}
	if err := t.correctError(host, err, sources); err != nil {
		return answer{}, err
	}
	return answer{addrs: IPv4First(found), sources: t.sources(sources)}, nil
}

// IPv4First returns the addresses without duplicates, IPv4 first.
func IPv4First(found []netip.Addr) (out []netip.Addr) {
	for _, v4 := range []bool{true, false} {
		for _, a := range found {
			if a = a.Unmap(); a.Is4() == v4 && !slices.Contains(out, a) {
				out = append(out, a)
			}
		}
	}
	return out
}

// Stop cancels the lookups in flight and those that are scheduled. The resolver stays usable.
func (r *Resolver) Stop() {
	r.mu.Lock()
	for _, n := range r.names {
		n.stopRetrying()
		n.endDenial()
	}
	lookups := slices.Clone(r.lookups)
	r.mu.Unlock()
	for _, l := range lookups {
		l.cancel()
		<-l.done
	}
}
