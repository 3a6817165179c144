package dial

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
)

// A Names answers host names on event loops, which must not wait: get returns what is known and starts a lookup for what is
// not or is old. All generations of a process share one.
type Names struct {
	mu      sync.Mutex
	byHost  map[string]*name
	lookups sync.WaitGroup
	ctx     context.Context // of all lookups, made with the first one
	cancel  context.CancelFunc

	Resolve func(ctx context.Context, network, host string) ([]netip.Addr, error) // tests; nil = the system's
}

type name struct {
	host    string
	addrs   []netip.Addr
	next    int
	until   time.Time
	pending chan struct{} // closed when the lookup in flight has ended; nil without one
	asked   bool          // by name, for something other than a backend
	holders int           // generations that have a backend of this name
	first   chan struct{} // closed when the first lookup has ended
}

// nameTTL is how long an address is used before it is looked up again;
// nameRetry is the pause after a failed lookup.
const (
	nameTTL   = 30 * time.Second
	nameRetry = 2 * time.Second
)

// maxNames bounds the cache; beyond it a new name replaces one that has expired, or is not remembered.
const maxNames = 4096

// get gives the next address of host, in turn when there are several.
func (c *Names) get(host string) (netip.Addr, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.ask(host)
	if n == nil || len(n.addrs) == 0 {
		return netip.Addr{}, false
	}
	n.next = (n.next + 1) % len(n.addrs)
	return n.addrs[n.next], true
}

// Settled returns every known address of host, ok once the first lookup has ended or will never begin.
func (c *Names) Settled(host string) (addrs []netip.Addr, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.ask(host)
	if n == nil {
		return nil, true
	}
	select {
	case <-n.first:
		return n.addrs, true
	default:
		return nil, false
	}
}

// Prime returns the addresses of a host, and waits for them if it has never been looked up. It may block for lookupTimeout.
func (c *Names) Prime(host string) []netip.Addr {
	c.mu.Lock()
	n := c.ask(host)
	c.mu.Unlock()
	if n == nil {
		return nil
	}
	<-n.first
	return c.addresses(n)
}

// hold keeps the name of a backend in the cache until release. It looks the name up even if it is known, so that a reload
// picks up a change in DNS at once, and may block for lookupTimeout.
func (c *Names) hold(host string) *name {
	c.mu.Lock()
	n := c.byHost[host]
	if n == nil {
		n = c.add(host)
	}
	n.holders++
	n.until = time.Time{}
	c.refresh(n)
	pending := n.pending
	c.mu.Unlock()
	<-pending
	return n
}

// release forgets a name that nothing uses any more.
func (c *Names) release(n *name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.holders--; n.holders == 0 && !n.asked {
		delete(c.byHost, n.host)
	}
}

// addresses returns every known address of n, even after its release. The caller must not change them.
func (c *Names) addresses(n *name) []netip.Addr {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refresh(n)
	return n.addrs
}

// ask finds what is known of host and has it looked up when that is old. Held
// lock: mu.
func (c *Names) ask(host string) *name {
	n := c.entry(host)
	if n != nil {
		n.asked = true
		c.refresh(n)
	}
	return n
}

// refresh has n looked up if it is old. Held lock: mu.
func (c *Names) refresh(n *name) {
	if n.pending == nil && time.Now().After(n.until) {
		n.pending = make(chan struct{})
		c.lookups.Go(func() { c.lookup(n) })
	}
}

// entry finds or makes the one of host, nil when there is no room. Held lock: mu.
func (c *Names) entry(host string) *name {
	if n := c.byHost[host]; n != nil || len(c.byHost) >= maxNames && !c.evict() {
		return n
	}
	return c.add(host)
}

// evict forgets the name that expired longest ago and is no backend's, and reports whether there was one. Held lock: mu.
func (c *Names) evict() bool {
	var oldest *name
	before := time.Now()
	for _, n := range c.byHost {
		if n.holders == 0 && n.pending == nil && n.until.Before(before) {
			oldest, before = n, n.until
		}
	}
	if oldest != nil {
		delete(c.byHost, oldest.host)
	}
	return oldest != nil
}

func (c *Names) add(host string) *name {
	if c.byHost == nil {
		c.byHost = make(map[string]*name)
		c.ctx, c.cancel = context.WithCancel(context.Background())
	}
	n := &name{host: host, first: make(chan struct{})}
	c.byHost[host] = n
	return n
}

const lookupTimeout = 5 * time.Second

// LookUp asks the name servers, and remembers nothing.
func (c *Names) LookUp(ctx context.Context, host string) ([]netip.Addr, error) {
	if c.Resolve != nil {
		return c.Resolve(ctx, "ip", host)
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// lookup is the goroutine of one lookup.
func (c *Names) lookup(n *name) {
	ctx, cancel := context.WithTimeout(c.ctx, lookupTimeout)
	defer cancel()
	found, err := c.LookUp(ctx, n.host)
	addrs := conf.InOrder(found)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(n.pending)
	n.pending = nil
	n.until = time.Now().Add(nameRetry)
	if err == nil && len(addrs) > 0 {
		n.addrs, n.until = addrs, time.Now().Add(nameTTL)
	}
	n.known()
}

// known ends the wait for the first lookup.
func (n *name) known() {
	select {
	case <-n.first:
	default:
		close(n.first)
	}
}

// End gives up what is being looked up: a silent name server must not hold up
// the end of the process.
func (c *Names) End() {
	c.mu.Lock()
	if c.cancel != nil {
		c.cancel()
	}
	c.mu.Unlock()
	c.lookups.Wait()
}

// A KeptName is a host name that was looked up.
type KeptName struct {
	Host  string
	Addrs []netip.Addr
}

// Snapshot returns the names that are known.
func (c *Names) Snapshot() (list []KeptName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, host := range slices.Sorted(maps.Keys(c.byHost)) {
		if n := c.byHost[host]; len(n.addrs) > 0 {
			list = append(list, KeptName{host, n.addrs})
		}
	}
	return list
}

// Restore makes names known, which are looked up again when somebody asks.
func (c *Names) Restore(list []KeptName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range list {
		if n := c.entry(k.Host); n != nil && len(n.addrs) == 0 {
			n.addrs = k.Addrs
			n.known()
		}
	}
}
