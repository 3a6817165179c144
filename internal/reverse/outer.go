package reverse

import (
	"container/list"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/pacing"
)

// OuterOptions configure an endpoint at which this gateway accepts reverse tunnels from inner gateways.
type OuterOptions struct {
	Self       Gateway
	URI        string // the rendezvous URI, for logs
	Names      []*OuterName
	Inactivity time.Duration // how long the peer of a dedicated tunnel may be silent; if 0, only idle tunnels time out
	Log        *slog.Logger
	// Canonical converts the URI in a SOCKS BIND to a [Name.URI].
	Canonical func(raw string) string
	// OnChange is called on a loop when [OuterName.HasTunnel] changes. It must not block.
	OnChange func()
}

// An Outer accepts the tunnels of inner gateways and routes clients into them. Its methods are safe for any goroutine
// unless they say otherwise.
type Outer struct {
	opts       OuterOptions
	log        logger
	names      map[string]*OuterName // by URI
	maxPayload int                   // the largest frame payload accepted from an inner gateway
	shards     []*outerShard         // by loop
	members    atomic.Pointer[[]Member]
	stopped    atomic.Bool

	refusals    [numRefusals]atomic.Uint64
	lastRefusal atomic.Pointer[RefusedBind]
	reconnects  atomic.Uint64
}

// An outerShard is the part of an [Outer] that one loop owns.
type outerShard struct {
	shard
	outer        *Outer
	queues       []waitQueue           // by OuterName.index
	links        map[string]*outerLink // by ID
	repliesStale bool                  // the links' bind replies may have changed
	ticking      bool                  // a tick is scheduled
}

// A waitQueue holds the waiting clients of one name on one loop, and the tunnels that can serve them.
type waitQueue struct {
	waiters  list.List // of *waiter, oldest first
	patience pacing.Patience
	links    []*outerLink // the links that accept clients
	cursor   int          // the round-robin position in links
	idle     []*outerIdleConn
}

// next returns the client to serve next. The queue must not be empty.
func (q *waitQueue) next() *waiter {
	oldest := q.waiters.Front().Value.(*waiter)
	if q.patience.ServesNewest(time.Since(oldest.started)) {
		return q.waiters.Back().Value.(*waiter)
	}
	return oldest
}

// NewOuter returns an Outer on the loops of e. From then on, dialing the address of a name on e goes through a tunnel.
func NewOuter(e *engine.Engine, opts OuterOptions) *Outer {
	o := &Outer{opts: opts, log: logger{Logger: opts.Log.With("place", opts.URI)}, names: make(map[string]*OuterName), maxPayload: 256 << 10}
	o.members.Store(new([]Member))
	for i := range e.NumLoops() {
		o.shards = append(o.shards, &outerShard{
			shard: newShard(e.Loop(i), opts.Inactivity), outer: o, queues: make([]waitQueue, len(opts.Names)), links: make(map[string]*outerLink),
		})
	}
	for i, n := range opts.Names {
		n.index, n.perLoop, o.names[n.URI] = i, make([]loopCounts, e.NumLoops()), n
		o.maxPayload += len(n.URI) + 64
		e.Divert(n.Addr, func(l *engine.Loop, open func(*engine.Conn) engine.Handler) { o.shards[l.Index()].dial(n, open) })
	}
	return o
}

// SetMembers sets the other members of the cluster that inner gateways are told about.
func (o *Outer) SetMembers(members []Member) {
	previous := o.members.Swap(&members)
	if slices.Equal(*previous, members) {
		return
	}
	for _, sh := range o.shards {
		sh.loop.Post(func() { sh.repliesStale = true })
	}
}

// Stop closes all links, so that inner gateways do not try to resume them.
func (o *Outer) Stop() {
	o.stopped.Store(true)
	for _, sh := range o.shards {
		sh.loop.Post(func() {
			for _, k := range sh.links {
				k.close(engine.ErrStopped)
			}
		})
	}
}

func (o *Outer) tunnelAdded(n *OuterName) {
	if n.tunnels.Add(1) == 1 {
		o.opts.OnChange()
	}
}

func (o *Outer) tunnelRemoved(n *OuterName, peer netip.Addr, state State) {
	if n.tunnels.Add(-1) == 0 {
		n.lastLoss.Store(&tunnelLoss{state, peer, time.Now()})
		o.opts.OnChange()
	}
}

// dispatch offers the waiting clients of a name to its tunnels, preferring links to idle connections.
func (sh *outerShard) dispatch(n *OuterName) {
	q := &sh.queues[n.index]
	for q.waiters.Len() > 0 && sh.canDispatch(n) {
		w := q.next()
		if len(q.links) > 0 {
			q.cursor = (q.cursor + 1) % len(q.links)
			q.links[q.cursor].offer(w)
		} else if c := q.newestIdle(); c != nil {
			c.offer(w)
		} else {
			w.conn.Fail(n.noTunnelError())
		}
	}
	sh.rebalanceIdle(n)
}

// canDispatch reports whether a client of the name can leave the queue, for a tunnel or to fail over.
func (sh *outerShard) canDispatch(n *OuterName) bool {
	q := &sh.queues[n.index]
	return len(q.links) > 0 || q.newestIdle() != nil || n.shouldFailOver()
}

// scheduleTick arms the next tick. A shard ticks only while it has links or waiting clients.
func (sh *outerShard) scheduleTick() {
	if !sh.ticking {
		sh.ticking = true
		sh.loop.After(0, sh.tick) // timers fire at the next 100 ms tick of the loop at the earliest
	}
}

func (sh *outerShard) tick() {
	sh.ticking = false
	for _, k := range sh.links {
		sh.scheduleTick()
		k.tick()
	}
	for _, n := range sh.outer.opts.Names {
		if sh.queues[n.index].waiters.Len() > 0 {
			sh.scheduleTick()
			sh.dispatch(n)
		}
	}
	if sh.repliesStale {
		sh.repliesStale = false
		for _, k := range sh.links {
			k.sendBindReply()
		}
	}
}
