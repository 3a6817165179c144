package reverse

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
)

// InnerOptions configure a rendezvous that this gateway dials.
type InnerOptions struct {
	Self   Gateway
	URI    string // the rendezvous URI, for logs
	Host   string // the host:port of the URI
	Target string // the path and query of a WebSocket URI; empty for tcp
	Secure bool
	Names  []*InnerName

	FollowMembers bool          // also dial the addresses that outer gateways give for the other members of their cluster
	MaxBackoff    time.Duration // the longest wait before redialing after failures
	IdleConns     int           // idle connections per name, at an outer gateway that supports only dedicated tunnels
	Inactivity    time.Duration // how long the peer of a dedicated tunnel may be silent; see [OuterOptions]
	Log           *slog.Logger

	// Resolve returns the addresses to dial for a host:port, and whether the first lookup is still pending. It is
	// called on a loop and must not block.
	Resolve func(address string) (addrs []netip.AddrPort, pending bool)
	// Dial connects to e on the loop l, like the Dial method of [session.Loop]. Once connected, the transport must be a
	// [Socket], or have a Socket method that returns one.
	Dial func(l *engine.Loop, e Endpoint, open func(session.Transport) session.Handler)
}

// An Inner keeps tunnels open to all outer gateways of a rendezvous, and serves the clients that arrive through them.
// Its methods are safe for any goroutine unless they say otherwise.
type Inner struct {
	opts      InnerOptions
	log       logger
	names     map[string]*InnerName // by URI
	shards    []*innerShard         // by loop
	connector connector

	draining   atomic.Bool
	stopped    atomic.Bool
	redundant  atomic.Bool
	reconnects atomic.Uint64
}

// An innerShard is the part of an [Inner] that one loop owns.
type innerShard struct {
	shard
	inner *Inner
	links map[*linkRef]*innerLink
	idle  map[*innerIdleConn]struct{}
}

// NewInner returns an Inner on the loops of e. It dials nothing before Start.
func NewInner(e *engine.Engine, opts InnerOptions) *Inner {
	in := &Inner{opts: opts, log: logger{Logger: opts.Log.With("place", opts.URI)}, names: make(map[string]*InnerName)}
	for _, n := range opts.Names {
		in.names[n.URI] = n
	}
	for i := range e.NumLoops() {
		in.shards = append(in.shards, &innerShard{
			shard: newShard(e.Loop(i), opts.Inactivity), inner: in, links: make(map[*linkRef]*innerLink), idle: make(map[*innerIdleConn]struct{}),
		})
	}
	in.connector = connector{inner: in, loop: e.Loop(0), endpoints: make(map[Endpoint]*endpointState), outers: make(map[string]*outerGateway)}
	return in
}

// Start opens the tunnels and keeps them open until Stop.
func (in *Inner) Start() {
	for _, sh := range in.shards {
		sh.loop.Post(sh.tick)
	}
}

// Drain stops or resumes accepting new clients. A client that is offered meanwhile goes to another inner gateway.
func (in *Inner) Drain(draining bool) {
	in.draining.Store(draining)
	for _, sh := range in.shards {
		sh.loop.Post(sh.updateBinds)
	}
}

// IsRedundant reports whether other inner gateways accept clients for every name at every outer gateway.
func (in *Inner) IsRedundant() bool { return in.redundant.Load() }

// Stop closes all links, so that outer gateways do not wait for them to resume.
func (in *Inner) Stop() {
	in.stopped.Store(true)
	for _, sh := range in.shards {
		sh.loop.Post(func() {
			for _, k := range sh.links {
				k.close(engine.ErrStopped)
			}
		})
	}
}

func (in *Inner) accepts(n *InnerName) bool { return !in.draining.Load() && n.Ready() }

// notify runs fn on the connector's loop, and then lets the connector act on what fn has changed.
func (in *Inner) notify(fn func(c *connector)) {
	c := &in.connector
	c.loop.Post(func() {
		fn(c)
		c.reconcile()
	})
}

func (sh *innerShard) tick() {
	if sh.inner.stopped.Load() {
		return
	}
	sh.loop.After(0, sh.tick) // at the next 100 ms tick of the loop
	for _, k := range sh.links {
		k.tick()
	}
	sh.updateBinds()
	if c := &sh.inner.connector; sh.loop == c.loop {
		c.started = true
		c.refresh()
		c.reconcile()
	}
}

// updateBinds tells the outer gateways which names currently accept clients. SOCKS has no message for that, so the idle
// connections of a name that accepts no clients are closed instead.
func (sh *innerShard) updateBinds() {
	for _, k := range sh.links {
		k.sendBind(false)
	}
	for c := range sh.idle {
		if !sh.inner.accepts(c.name) {
			c.EOF()
		}
	}
}
