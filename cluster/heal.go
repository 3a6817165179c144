package cluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// memberlist forgets the dead and then never finds them again, so whoever is
// missing is tried for ever. A cluster is whole again 5 s after its network is.
const (
	healEvery  = 3 * time.Second        // per missing address, ± 20 %
	lookEvery  = 10 * time.Second       // between looks at the seeds while somebody is online, else healEvery
	lookFirst  = 300 * time.Millisecond // between looks at first: names of members that start together appear one by one
	firstLooks = 10 * time.Second       // as long as nobody was met
	healSlow   = 10 * time.Second       // once missing for slowAfter
	slowAfter  = 2 * time.Hour
	healTick   = 250 * time.Millisecond
	satisfied  = time.Minute // a seed behind address translation counts as met that long
	beaconGap  = 2 * time.Second
	beaconSlow = 30 * time.Second
	maxHeard   = 64 // addresses known from beacons only
)

// Pauses after the first tries.
var (
	lost  = []time.Duration{time.Second, 3 * time.Second} // of a member that failed, which is tried after 1 s
	unmet = []time.Duration{                              // of others: members that start together refuse each other's first call
		200 * time.Millisecond, 400 * time.Millisecond, 800 * time.Millisecond, 1500 * time.Millisecond}
)

// A candidate is an address that may be a member.
type candidate struct {
	addr    netip.AddrPort
	heard   bool      // only a beacon speaks of it: tried when it does, not by itself
	member  bool      // was online under this very address
	dns     bool      // a host name stands for it
	told    result    // reported to the owner, "" = none since a join worked
	seen    time.Time // last online, named by a seed or heard of
	met     time.Time // last join that worked
	tried   time.Time
	due     time.Time
	tries   int // ended since it failed, if it did
	fails   int
	joining bool
	paused  bool // its kernel took our last call, and nobody answered

	latest     result    // of the latest join
	isOpen     bool      // it has passed the port check, and waits for a join
	joinFailed bool      // the latest join behind a port check has failed
	pauseFrom  time.Time // the pause before the next try counts from the start of a port check, or the end of a join
}

// A healer looks for missing members until it is closed.
type healer struct {
	own     func(netip.AddrPort) bool
	bound   netip.Addr // of the cluster port
	allowed *allowlist // is told which addresses the seeds have
	check   func(addr netip.AddrPort) error
	join    func(addr netip.AddrPort) error
	find    lookup
	missed  func(a netip.AddrPort, reason string) // told once of an address where nobody lets us join, until the reason changes
	looked  func()                                // called after each lookup of a seed, without mu
	log     *slog.Logger
	told    *throttle.Throttle
	tried   tally
	awaited atomic.Bool // Start waits for a first member
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu      sync.Mutex
	seeds   []seed
	known   map[netip.AddrPort]*candidate
	online  map[netip.AddrPort]bool
	joins   int
	looking int       // names being resolved
	begins  time.Time // the first look
	lookAt  time.Time // when the seeds are due, zero = at once
	wake    chan struct{}
	first   chan struct{} // closed when the first other member was met
	joined  bool

	checksBegun, joinsBegun budget

	unresolved map[seed]bool             // the latest lookup has failed, or the first has not ended
	resolved   map[seed][]netip.AddrPort // the latest answer with any address
}

func newHealer(seeds []seed) *healer {
	h := &healer{
		seeds: seeds, known: make(map[netip.AddrPort]*candidate), online: make(map[netip.AddrPort]bool),
		wake: make(chan struct{}, 1), first: make(chan struct{}), looked: func() {},
		check: func(netip.AddrPort) error { return nil },
	}
	h.unresolved, h.resolved = make(map[seed]bool), make(map[seed][]netip.AddrPort)
	for _, s := range seeds {
		h.unresolved[s] = s.named()
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

// run looks until the healer is cancelled. Joins under way end with the transport.
func (h *healer) run() {
	tick := tasks.AfterAligned(healTick)
	for {
		now := time.Now()
		h.look(now)
		h.round(now)
		select {
		case <-h.ctx.Done():
			return
		case <-tick:
			tick = tasks.AfterAligned(healTick)
		case <-h.wake:
		}
	}
}

func jitter(d time.Duration) time.Duration { return d*4/5 + rand.N(d*2/5) }

func (h *healer) nudge() { tasks.Signal(h.wake) }

// look resolves the seeds anew. Names are asked for on goroutines of their own,
// so a slow DNS delays nothing else.
func (h *healer) look(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.looking > 0 || now.Before(h.lookAt) {
		return
	}
	if h.begins.IsZero() {
		h.begins = now
	}
	switch {
	case !h.joined && now.Sub(h.begins) < firstLooks:
		h.lookAt = now.Add(jitter(lookFirst))
	case len(h.online) == 0:
		h.lookAt = now.Add(jitter(healEvery))
	default:
		h.lookAt = now.Add(jitter(lookEvery))
	}
	h.allowed.refreshLocal()
	for _, s := range h.seeds {
		if a, err := netip.ParseAddr(s.host); err == nil {
			h.named(netip.AddrPortFrom(a.Unmap(), s.port), false)
			continue
		}
		h.looking++
		h.wg.Go(func() { h.resolve(s); h.looked() })
	}
}

// lookNow makes the seeds due for a lookup.
func (h *healer) lookNow() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lookAt = time.Now()
}

func (h *healer) resolve(s seed) {
	found, err := s.resolve(h.ctx, h.find)
	if err != nil && h.ctx.Err() == nil && h.told.First("dns "+s.host, time.Now()) {
		h.log.Warn("cluster seed not resolved", "seed", s.String(), "err", err)
	}
	h.allowed.set(s, found, time.Now())
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(found) > 0 {
		h.resolved[s] = found
	}
	if h.bound != netip.IPv6Unspecified() { // the only socket that speaks both families
		found = preferFamily(found, h.bound)
	}
	for _, a := range found {
		h.named(a, true)
	}
	h.unresolved[s] = err != nil
	h.looking--
	h.nudge()
}

// named makes a candidate of a seed's address. The caller holds mu.
func (h *healer) named(a netip.AddrPort, dns bool) {
	if !h.own(a) {
		c := h.candidate(a)
		c.heard, c.dns, c.seen = false, dns, time.Now()
	}
}

func (h *healer) candidate(a netip.AddrPort) *candidate {
	c := h.known[a]
	if c == nil {
		c = &candidate{addr: a, seen: time.Now()}
		h.known[a] = c
	}
	return c
}

// up notes that a member is online.
func (h *healer) up(a netip.AddrPort) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.online[a] = true
	h.meet()
	c := h.candidate(a)
	c.heard, c.member, c.fails, c.seen, c.joinFailed = false, true, 0, time.Now(), false
	if c.latest == unlisted {
		c.latest = joined
	}
}

// meet ends the wait for a first member. The caller holds mu.
func (h *healer) meet() {
	if !h.joined {
		h.joined = true
		close(h.first)
	}
}

// down notes that a member is gone. One that left is looked for only if it is a
// seed.
func (h *healer) down(a netip.AddrPort, left bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.online, a)
	now := time.Now()
	if left {
		delete(h.known, a)
		h.lookAt = now.Add(jitter(healEvery))
		return
	}
	c := h.candidate(a)
	c.seen, c.met, c.tries, c.due, c.isOpen = now, time.Time{}, 0, now.Add(lost[0]), false
}

// hear notes a beacon of a member that may be missing.
func (h *healer) hear(a netip.AddrPort) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.online[a] || h.own(a) {
		return
	}
	now := time.Now()
	c := h.known[a]
	if c == nil {
		h.makeRoom()
		c = h.candidate(a)
		c.heard = true
	}
	if now.Sub(c.tried) >= tasks.Backoff(beaconGap, beaconSlow, c.fails) {
		c.due = now
		if c.heard {
			c.seen = now
		}
		h.nudge()
	}
}

// makeRoom forgets the address that no beacon spoke of for the longest time,
// when there are too many that only beacons speak of.
func (h *healer) makeRoom() {
	var heard []*candidate
	for _, c := range h.known {
		if c.heard {
			heard = append(heard, c)
		}
	}
	if len(heard) >= maxHeard {
		delete(h.known, slices.MinFunc(heard, func(a, b *candidate) int { return a.seen.Compare(b.seen) }).addr)
	}
}

// conclude counts and reports how an attempt has ended.
func (h *healer) conclude(c *candidate, source string, err error) {
	reason, end := "", joined
	if err != nil {
		reason, end = explain(err)
		h.looksPaused(c, end == noAnswer, strings.Contains(err.Error(), textDial))
	}
	if h.ctx.Err() == nil {
		h.tried.add(source, string(end))
	}
	news := h.ended(c, end)
	if end == joined || h.ctx.Err() != nil {
		return
	}
	if h.told.First("join "+nameOf(c.addr)+" "+string(end), time.Now()) {
		level := slog.LevelInfo
		if end.refused() {
			level = slog.LevelWarn
		}
		h.log.Log(h.ctx, level, "member not joined", "addr", c.addr, "reason", reason)
	}
	if news {
		h.missed(c.addr, reason)
	}
}

// looksPaused notes that a call was not answered, or ended otherwise. One that was not even taken says
// nothing new: the kernel of a process that is paused for long has no room for more.
func (h *healer) looksPaused(c *candidate, silent, untaken bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !silent || !untaken {
		c.paused = silent
	}
}

// paused reports whether a member that is gone still takes calls.
func (h *healer) paused(a netip.AddrPort) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.known[a]
	return c != nil && c.paused
}

// ended notes how a try ended. news says that a stranger did not let us join, and not for
// the reason it had before.
func (h *healer) ended(c *candidate, end result) (news bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.nudge()
	c.joining, c.latest = false, end
	if end == joined {
		h.meet()
		c.met, c.fails, c.told, c.paused = time.Now(), 0, "", false
	} else {
		c.fails++
	}
	// Members that start together do not answer at first.
	if news = end != joined && end != c.told && !c.member && (end.refused() || c.fails > len(unmet)); news {
		c.told = end
	}
	c.due = c.next(c.pauseFrom)
	return news
}

// source is how we know of the address, as the metrics call it.
func (c *candidate) source() string {
	switch {
	case c.member:
		return "rejoin"
	case c.heard:
		return "beacon"
	case c.dns:
		return "dns"
	}
	return "seed"
}

// next is when to try again, zero when a beacon decides.
func (c *candidate) next(now time.Time) time.Time {
	n := c.tries
	c.tries++
	switch {
	case c.heard:
		return time.Time{}
	case c.member && n < len(lost):
		return now.Add(lost[n])
	case !c.member && c.met.IsZero() && n < len(unmet):
		return now.Add(jitter(unmet[n]))
	case now.Sub(c.seen) > slowAfter:
		return now.Add(jitter(healSlow))
	}
	return now.Add(jitter(healEvery))
}

// exhausted reports that every seed was tried and none answered. A host name that leads to nobody
// else yet may do so in a moment.
func (h *healer) exhausted() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.joined || h.lookAt.IsZero() || h.looking > 0 || h.joins > 0 {
		return false
	}
	found := false
	for _, c := range h.known {
		if !c.heard && c.tries == 0 {
			return false
		}
		found = found || !c.heard
	}
	return found || !slices.ContainsFunc(h.seeds, seed.named)
}
