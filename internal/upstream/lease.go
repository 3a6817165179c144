package upstream

import (
	"net/netip"
	"time"
)

// A Lease tracks one client's use of a backend: first its position in the wait queue, then a slot that counts against
// the endpoint's limits, and a connection that counts in the backend's statistics. [Lease.Release] gives up whichever
// of these it holds. Its [Admission] decides when the client may proceed. A lease belongs to one goroutine or event
// loop, and may be moved in memory unless it is waiting.
type Lease struct {
	pool     *View       // the pool, as the client's service uses it
	endpoint *Endpoint   // the endpoint that was acquired last
	retry    *retryState // nil until an attempt fails, or the client waits or sends a handshake

	// These are the fields of the Request, stored inline to avoid padding.
	key, pin            uint64
	session             sessionFlags
	healthyOnly, framed bool

	hasSlot    bool
	hasConn    bool
	lastResort bool // the endpoint was down when it was acquired
	dequeued   bool // the client has left the wait queue, and has yet to report to the queue whether its dial succeeded
	rejected   bool // an endpoint has rejected the client, and would do so again
}

// NewLease returns a lease for a client with the routing parameters r. It has no endpoint until [Lease.Acquire] picks
// one.
func (v *View) NewLease(r Request) Lease {
	return Lease{pool: v, key: r.Key, pin: r.Pin, session: flagsOf(r.NewSession, r.OnBackup), healthyOnly: r.HealthyOnly, framed: r.Framed}
}

// NewLease is [View.NewLease] for the pool's own view.
func (p *Pool) NewLease(r Request) Lease { return p.own.NewLease(r) }

// Request returns the client's routing parameters, such as its hash key and the endpoint of its sticky session.
func (l *Lease) Request() Request {
	return Request{Key: l.key, Pin: l.pin, NewSession: l.session.isNew(), OnBackup: l.session.isOnBackup(), HealthyOnly: l.healthyOnly, Framed: l.framed}
}

// AllowDown clears Request.HealthyOnly, so that later attempts may use endpoints that are down.
func (l *Lease) AllowDown() { l.healthyOnly = false }

// Endpoint returns the endpoint that was acquired last, even after its release, or nil.
func (l *Lease) Endpoint() *Endpoint { return l.endpoint }

// Backend returns the backend that was last picked for the client. It panics if none has been.
func (l *Lease) Backend() *Backend { return l.endpoint.Backend }

// Connected records a successful connection to the leased endpoint, which took elapsed to establish.
func (l *Lease) Connected(elapsed time.Duration) {
	l.endpoint.noteConnected()
	l.endpoint.pacer.Served(elapsed)
	l.endpoint.connected(elapsed, l.isInView())
	l.countInView(func(s *Stats) { s.Connected(elapsed) })
	if l.lastResort && !l.endpoint.IsRelayed() {
		l.pool.onLastResort(l.endpoint)
	}
	l.holdConn()
}

// Restore attaches the lease to a connection that has survived a binary upgrade, and counts it at the address addr of
// the backend uri. It ignores health and limits.
func (l *Lease) Restore(uri string, addr netip.AddrPort) {
	l.restoreAt(l.pool.lookupInherited(l.pool.poolURI(uri), addr))
}

func (l *Lease) restoreAt(e *Endpoint) {
	l.AcquireAt(e)
	l.endpoint.opened()
	l.countInView((*Stats).Opened)
	l.holdConn()
}

// Reuse transfers the keep-alive connection of the lease idle to l. Both must be for the same endpoint.
func (l *Lease) Reuse(idle *Lease) {
	idle.hasConn = false
	l.holdConn()
}

func (l *Lease) holdConn() {
	l.Admission().cancelReservation()
	r := l.retry
	l.hasConn, l.retry = true, nil
	if r != nil && r.isNeededUntilResponse(l.rejected) {
		skipped := r.skipped
		r.reset()
		l.retry = r
		if l.rejected {
			r.skipped = skipped
		}
	}
	l.Admission().endAttempt(succeeded)
}

// Idle releases the connection slot but keeps the connection, as for HTTP keep-alive. Another lease may take the
// connection with [Lease.Reuse].
func (l *Lease) Idle() {
	if !l.hasSlot {
		return
	}
	l.hasSlot = false
	l.endpoint.addLeases(-l.slot())
	l.Admission().endHandshake()
	l.Admission().endAttempt(abandoned)
	if l.pool.o.Maximum > 0 || !l.pool.IsActive() { // without a maximum, no client waits for a slot
		l.pool.queue.dispatch()
	}
	l.endPromise()
}

// Detach resets a connected lease, and returns a function to call when its connection closes. Unlike the lease, that
// function does not keep the pool in memory after a reload. The lease must not belong to a view that
// counts apart.
func (l *Lease) Detach() (ended func()) {
	l.Idle()
	address, backend := l.endpoint.stats, l.Backend().Stats
	*l = Lease{}
	return func() {
		address.Ended()
		backend.Ended()
	}
}

// Release leaves the wait queue, frees the slot and counts the connection as closed. It may be called any number of
// times, and on the zero Lease.
func (l *Lease) Release() {
	if l.Admission().IsWaiting() {
		l.pool.queue.cancel(l.retry.waiter)
		l.retry.waiter = nil
	}
	if l.hasConn {
		l.hasConn = false
		l.endpoint.ended()
		l.countInView((*Stats).Ended)
	}
	l.Admission().cancelReservation()
	l.Idle()
}
