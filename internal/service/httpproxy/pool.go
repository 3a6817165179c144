package httpproxy

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/h2client"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Resources are the process-wide limits that the idle connections of all services share. The engine implements the
// interface.
type Resources interface {
	// IdleBudget returns the process-wide limit on idle connections. The implementation enforces it.
	IdleBudget() *transport.IdleBudget
	// ReserveTimeWait reports whether there are enough local ports to close a connection to addr gracefully, which
	// leaves it in TIME_WAIT.
	ReserveTimeWait(addr netip.AddrPort) bool
}

// An idlePool holds the idle backend connections of one service on one event loop.
type idlePool struct {
	stacks map[idleKey]*idleStack
	recent []*idleStack // recent caches the last stack that was looked up for each backend, or nil.
	closed bool

	avoid *upstream.Endpoint // avoid is the endpoint that just failed the request being retried, or nil.

	response http1.Response // This and the following fields are scratch space.
	fields   []http1.Field
	http2    h2client.Scratch
}

// poolOf returns the idle pool for the loop of w. Pools are allocated on first use, because with 64 loops they would
// take 10 kB per service.
func (h *Handler) poolOf(w *session.Worker) *idlePool {
	if h.pools[w.Index] == nil {
		h.pools[w.Index] = &idlePool{recent: make([]*idleStack, len(h.backends))}
	}
	return h.pools[w.Index]
}

// An idleKey groups the idle connections that can carry the same requests.
type idleKey struct {
	endpoint *upstream.Endpoint
	client   netip.Addr // client is set for a reverse tunnel; see socket.client.
	isCall   bool       // The connection carries gRPC. A multiplexer such as cmux routes a connection by its first request.
}

// An idleStack holds the idle connections with one key. The newest is reused first, so that surplus connections time
// out. An empty stack stays while its connections are in use, which saves a map deletion and insertion per request.
type idleStack struct {
	pool   *idlePool
	key    idleKey
	newest *connection
	conns  int // conns counts the connections, both idle and in use.
}

// A poolEntry links a connection into its idleStack, and into the idle budgets of the process and the service.
type poolEntry struct {
	stack            *idleStack
	isIdle           bool
	older, newer     *connection
	process, service transport.IdleEntry
}

// freshTime is how long a connection may have been idle for a request that must not be sent twice, unless the backend
// has announced its timeout: some servers close idle connections after two seconds.
const freshTime = time.Second

// newServiceBudget returns the budget for o.KeepAliveConnections, or nil if that sets no limit.
func newServiceBudget(o *Options) *transport.IdleBudget {
	if o.KeepAliveConnections == 0 {
		return nil
	}
	post := func(loop int, task func()) bool { return o.Workers()[loop].Loop.Post(task) }
	return transport.NewIdleBudget(max(o.Loops, 1), post, func(int) int { return o.KeepAliveConnections })
}

// take selects a backend for the request, and returns a connection to it: an idle one, or one that has yet to be
// dialed. err is the result of acquiring the lease, and the connection is never nil.
func (s *acceptHandler) take(v loophttp.Requester, lease upstream.Lease) (c *connection, err error) {
	h, w := s.h, v.Worker()
	p := h.poolOf(w)
	own, attached := v.Attached().(*privateConn)
	attached = attached && own.c.h == h
	if attached {
		c = own.take()
	}
	if c != nil {
		lease.AcquireAt(c.lease.Endpoint())
	} else {
		err = lease.AcquireAvoiding(p.avoid)
	}
	if err == nil && !attached && !v.IsRetry() && lease.Admission().MayReuse() {
		c = h.idle(p, lease.Endpoint(), h.backends[0].isGRPC && isGRPC(v.Request().Head), v, !v.Request().CanRetry())
	}
	switch {
	case c != nil:
		lease.Reuse(&c.lease)
	case err == nil:
		c = &connection{h: h, pool: p, w: w, backend: &h.backends[lease.Backend().Index]}
	default:
		c = &connection{h: h, pool: p, w: w, backend: &h.backends[0]}
	}
	c.lease = lease
	return c, err
}

// idle takes an idle connection to an endpoint out of p, or returns nil. noRetry says that the request cannot be
// retried. A connection through a tunnel serves only the client address that the inner gateway was told.
func (h *Handler) idle(p *idlePool, at *upstream.Endpoint, isCall bool, v loophttp.Requester, noRetry bool) *connection {
	key := idleKey{endpoint: at, isCall: isCall}
	if h.backends[at.Backend.Index].Reversed {
		key.client = v.RemoteAddr().Addr()
	}
	for s := p.stack(key); s != nil && s.newest != nil; {
		switch c := s.newest; {
		case !c.isIntact(), h.o.Trust != nil && c.trust != h.o.Trust(), key.client.IsValid() && c.t.Retired():
			c.close()
		case c.expires != 0 && monotonic.Now() >= c.expires: // Evict only one per request, since a stack may hold thousands.
			c.Evict()
			return nil
		case noRetry && !c.isFresh():
			return nil
		default:
			c.entry.unlink()
			c.entry.process.Remove()
			c.entry.service.Remove()
			return c
		}
	}
	return nil
}

// stack returns the idle stack for key, or nil. It caches the last result for each backend: most have only one stack,
// and with many services or backends a map lookup misses the CPU cache.
func (p *idlePool) stack(key idleKey) *idleStack {
	recent := &p.recent[key.endpoint.Backend.Index]
	if *recent == nil || (*recent).key != key {
		*recent = p.stacks[key]
	}
	return *recent
}

// isFresh reports whether the backend is unlikely to close the idle connection just now.
func (c *connection) isFresh() bool {
	limit := freshTime
	if c.announced && !c.throttled { // With a slow client, the backend's idle timer started before ours.
		limit = c.idleTimeout
	}
	return c.w.Loop.Now().Sub(c.since) <= limit
}

// put adds c to the idle pool, or closes it if the pool is closed.
func (p *idlePool) put(c *connection) {
	if p.closed {
		c.close()
		return
	}
	if key := (idleKey{c.lease.Endpoint(), c.client, c.isCall()}); c.entry == nil || c.entry.stack.key != key {
		c.leavePool()
		c.entry = p.newEntry(key)
	}
	e := c.entry
	if e.older = e.stack.newest; e.older != nil {
		e.older.entry.newer = c
	}
	e.stack.newest, e.isIdle = c, true
	c.t.SetTimeout(c.idleTimeout)
	c.h.o.Resources().IdleBudget().Add(c.w.Index, &e.process, c, c.since)
	if b := c.h.idleBudget; b != nil {
		b.Add(c.w.Index, &e.service, c, c.since)
		b.Enforce()
	}
}

func (p *idlePool) newEntry(key idleKey) *poolEntry {
	if p.stacks == nil {
		p.stacks = make(map[idleKey]*idleStack)
	}
	s := p.stacks[key]
	if s == nil {
		s = &idleStack{pool: p, key: key}
		p.stacks[key] = s
	}
	s.conns++
	return &poolEntry{stack: s}
}

// leavePool removes c from its idle stack and the idle budgets, if it was ever pooled.
func (c *connection) leavePool() {
	e := c.entry
	if e == nil {
		return
	}
	if e.isIdle {
		e.unlink()
		e.process.Discard()
		e.service.Discard()
	}
	if e.stack.conns--; e.stack.conns == 0 {
		delete(e.stack.pool.stacks, e.stack.key)
		clear(e.stack.pool.recent)
	}
	c.entry = nil
}

// unlink takes e out of its stack.
func (e *poolEntry) unlink() {
	if e.older != nil {
		e.older.entry.newer = e.newer
	}
	if e.newer != nil {
		e.newer.entry.older = e.older
	} else {
		e.stack.newest = e.older
	}
	e.isIdle, e.older, e.newer = false, nil, nil
}

// closeIdle closes the idle connections to the endpoints that match, some in each turn of the loop.
func (p *idlePool) closeIdle(matches func(*upstream.Endpoint) bool) {
	left := transport.IdleClosesPerTurn
	for key, s := range p.stacks {
		for c := s.newest; c != nil && matches(key.endpoint); c = s.newest {
			c.Evict()
			if left--; left == 0 {
				c.w.Loop.Post(func() { p.closeIdle(matches) })
				return
			}
		}
	}
}

// empty closes all idle connections, and stops pooling new ones.
func (p *idlePool) empty() {
	p.closed = true
	p.closeIdle(func(*upstream.Endpoint) bool { return true })
}

// IsIdle reports whether c is in the idle pool. It implements engine.Idler.
func (c *connection) IsIdle() bool { return c.entry != nil && c.entry.isIdle }

// Evict implements [transport.IdleConn]. It closes the idle connection, whose file descriptor is freed at the end of
// the loop's turn.
func (c *connection) Evict() {
	if c.h.o.Resources().ReserveTimeWait(c.lease.Endpoint().Addr) {
		c.closeSocket(session.Transport.CloseFast)
	} else {
		c.closeSocket(session.Transport.Abort)
	}
}
