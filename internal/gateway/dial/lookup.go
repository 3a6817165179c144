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

// A Names answers host names on event loops, which must not wait: get
// returns what is known and starts a lookup for what is not or is old.
type Names struct {
	mu      sync.Mutex
	byHost  map[string]*name
	lookups sync.WaitGroup
	ctx     context.Context // of all lookups, made with the first one
	cancel  context.CancelFunc

	Resolve func(ctx context.Context, network, host string) ([]netip.Addr, error) // tests; nil = the system's
}

type name struct {
	addrs   []netip.Addr
	next    int
	until   time.Time
	pending bool
	first   chan struct{} // closed when the first lookup has ended
}

// nameTTL is how long an address is used before it is looked up again;
// nameRetry is the pause after a failed lookup.
const (
	nameTTL   = 30 * time.Second
	nameRetry = 2 * time.Second
)

// maxNames bounds the cache; beyond it nothing new is remembered.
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

// all gives every known address of host. The caller must not change them.
func (c *Names) all(host string) []netip.Addr {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.ask(host); n != nil {
		return n.addrs
	}
	return nil
}

// Settled is all, ok once the first lookup has ended or will never begin.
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

// Prime looks a host up and waits for the answer, so that the first client
// finds it. It may block for lookupTimeout.
func (c *Names) Prime(host string) {
	c.mu.Lock()
	n := c.ask(host)
	c.mu.Unlock()
	if n != nil {
		<-n.first
	}
}

// ask finds what is known of host and has it looked up when that is old. Held
// lock: mu.
func (c *Names) ask(host string) *name {
	n := c.entry(host)
	if n != nil && !n.pending && time.Now().After(n.until) {
		n.pending = true
		c.lookups.Go(func() { c.lookup(host, n) })
	}
	return n
}

// entry finds or makes the one of host, nil when there is no room. Held lock: mu.
func (c *Names) entry(host string) *name {
	n := c.byHost[host]
	if n == nil {
		if len(c.byHost) >= maxNames {
			return nil
		}
		if c.byHost == nil {
			c.byHost = make(map[string]*name)
			c.ctx, c.cancel = context.WithCancel(context.Background())
		}
		n = &name{first: make(chan struct{})}
		c.byHost[host] = n
	}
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
func (c *Names) lookup(host string, n *name) {
	ctx, cancel := context.WithTimeout(c.ctx, lookupTimeout)
	defer cancel()
	found, err := c.LookUp(ctx, host)
	addrs := conf.InOrder(found)
	c.mu.Lock()
	defer c.mu.Unlock()
	n.pending = false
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

// Keep gives the names that are known.
func (c *Names) Keep() (list []KeptName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, host := range slices.Sorted(maps.Keys(c.byHost)) {
		if n := c.byHost[host]; len(n.addrs) > 0 {
			list = append(list, KeptName{host, n.addrs})
		}
	}
	return list
}

// Resume makes names known, which are looked up again when somebody asks.
func (c *Names) Resume(list []KeptName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range list {
		if n := c.inherit(k); n != nil {
			n.known()
		}
	}
}

// Inherit keeps the addresses of list in case the next lookup fails. Unlike after Resume, Prime waits for that lookup,
// so a reload picks up a change in DNS at once.
func (c *Names) Inherit(list []KeptName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range list {
		c.inherit(k)
	}
}

// inherit returns the entry of k, or nil if there is no room. Held lock: mu.
func (c *Names) inherit(k KeptName) *name {
	n := c.entry(k.Host)
	if n != nil && len(n.addrs) == 0 {
		n.addrs = k.Addrs
	}
	return n
}
