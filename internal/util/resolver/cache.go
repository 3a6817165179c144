package resolver

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// maxNames bounds the cache. When it is full, a new name replaces an expired one, or is not cached.
const maxNames = 4096

// A Name is the cache entry of one host name. The resolver's lock guards its fields.
type Name struct {
	r    *Resolver
	host string

	answer                // the last successful answer
	omitted     []Omitted // recent addresses that the answer lacks, newest first; copy-on-write
	err         error     // the error of the latest lookup
	settled     bool      // a lookup has finished, or an answer was restored from the previous process
	lookupStart time.Time // when the latest lookup began
	expires     time.Time
	recheck     time.Time // answers to lookups begun before this time expire at this time; see [Resolver.Prepare]
	pending     *lookup
	nextIndex   int // round-robin index of [Resolver.Next]

	holders int  // number of unreleased calls of [Resolver.Hold]
	used    bool // some caller has used the name without holding it

	retry  *retry  // non-nil while lookups are repeated after a failure
	denial *denial // non-nil while DNS says that the name does not exist
}

// An answer is the result of a lookup that has succeeded.
type answer struct {
	addrs   []netip.Addr
	others  []netip.Addr // further addresses found by repeating the lookup
	sources []question   // the DNS questions that gave the addresses; see [trace.correctError]
}

// Hold pins the host name of a backend in the cache until [Name.Release], even if the cache is full. It waits for the
// lookup as [Resolver.Prepare] does.
func (r *Resolver) Hold(host string) *Name {
	r.mu.Lock()
	n := r.names[host]
	if n == nil {
		n = r.add(host)
	}
	n.holders++
	r.mu.Unlock()
	r.Prepare(host)
	return n
}

// Release lets the cache forget a name that nothing else uses.
func (n *Name) Release() {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	if n.holders--; n.holders == 0 && !n.used {
		n.forget()
	}
}

// Addrs returns the known addresses without waiting, even after Release.
func (n *Name) Addrs() []netip.Addr {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	n.startIfExpired()
	return n.addrs
}

// use is like find, but also marks the name as used, and starts a lookup if its answer has expired. Held lock: mu.
func (r *Resolver) use(host string) *Name {
	n := r.find(host)
	if n != nil {
		n.used = true
		n.startIfExpired()
	}
	return n
}

// find returns the entry of host, which may be new, or nil if there is no room. Held lock: mu.
func (r *Resolver) find(host string) *Name {
	if n := r.names[host]; n != nil || len(r.names) >= maxNames && !r.evict() {
		return n
	}
	return r.add(host)
}

func (r *Resolver) add(host string) *Name {
	if r.names == nil {
		r.names = make(map[string]*Name)
	}
	n := &Name{r: r, host: host}
	r.names[host] = n
	return n
}

// evict forgets the name that expired longest ago and is not held, and reports whether there was one. Held lock: mu.
func (r *Resolver) evict() bool {
	var oldest *Name
	before := time.Now()
	for _, n := range r.names {
		if n.holders == 0 && n.pending == nil && n.expires.Before(before) {
			oldest, before = n, n.expires
		}
	}
	if oldest != nil {
		oldest.forget()
	}
	return oldest != nil
}

func (n *Name) forget() {
	n.stopRetrying()
	n.endDenial()
	delete(n.r.names, n.host)
}

func (n *Name) startIfExpired() {
	if !time.Now().Before(n.expires) {
		n.start()
	}
}

// start begins a lookup, unless one is in flight. Held lock: mu.
func (n *Name) start() {
	if n.pending != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.lookupStart = time.Now()
	n.pending = &lookup{began: n.lookupStart, cancel: cancel, done: make(chan struct{})}
	n.r.lookups = append(n.r.lookups, n.pending)
	known := n.answer
	go func() {
		defer cancel()
		found, err := n.r.lookupOnce(ctx, "ip", n.host, known.sources)
		if err == nil {
			found.addrs = n.r.complete(ctx, n.host, found.addrs, known)
			if found.needsSamples(known) {
				found.others = n.r.sample(ctx, n.host, found)
			}
		}
		n.finish(found, err)
	}()
}

// complete adds to found the known addresses of a family whose query has failed. Go's resolver asks for both families
// at once, and reports no error if one of them gets an answer.
func (r *Resolver) complete(ctx context.Context, host string, found []netip.Addr, known answer) []netip.Addr {
	for network, isOfFamily := range map[string]func(netip.Addr) bool{"ip4": netip.Addr.Is4, "ip6": netip.Addr.Is6} {
		if slices.ContainsFunc(found, isOfFamily) || !slices.ContainsFunc(known.addrs, isOfFamily) {
			continue
		}
		more, err := r.lookupOnce(ctx, network, host, known.sources)
		if err != nil && !isNotFound(err) {
			more.addrs = slices.DeleteFunc(slices.Clone(known.addrs), func(a netip.Addr) bool { return !isOfFamily(a) })
		}
		return IPv4First(append(found, more.addrs...))
	}
	return found
}

func (n *Name) finish(found answer, err error) {
	r := n.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && n.holders > 0 && n.wasMissing() {
		n.startRetrying(netip.Addr{})
	}
	n.err, n.settled, n.expires = err, true, time.Now().Add(minInterval)
	if err == nil {
		n.omitted = n.omittedBy(found)
		n.answer, n.expires = found, time.Now().Add(ttl)
		if n.lookupStart.Before(n.recheck) {
			n.expires = n.lookupStart.Add(max(n.recheck.Sub(n.lookupStart), minInterval))
		}
		n.endDenial()
	} else if isNotFound(err) {
		n.onDenied()
	}
	r.lookups = slices.DeleteFunc(r.lookups, func(l *lookup) bool { return l == n.pending })
	close(n.pending.done)
	n.pending = nil
}

// A KeptName is the snapshot of a host name and its last successful answer.
type KeptName struct {
	Host    string
	Addrs   []netip.Addr
	Omitted []Omitted `json:",omitempty"`
}

// Snapshot returns all cached names, including those without addresses, so that the next process does not wait for them
// again.
func (r *Resolver) Snapshot() (list []KeptName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, host := range slices.Sorted(maps.Keys(r.names)) {
		list = append(list, KeptName{host, r.names[host].addrs, r.names[host].omitted})
	}
	return list
}

// Restore sets the addresses of the listed names, unless they already have some. Each is looked up again at its first
// use.
func (r *Resolver) Restore(list []KeptName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range list {
		if n := r.find(k.Host); n != nil && len(n.addrs) == 0 {
			n.addrs, n.omitted, n.settled = k.Addrs, k.Omitted, true
		}
	}
}
