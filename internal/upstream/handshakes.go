package upstream

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
)

// Each endpoint limits how many WebSocket handshakes may await their response; see [pacing.Handshakes]. A lease counts
// against that limit from when its endpoint is picked until the response arrives.

// ExpectHandshake marks the lease as carrying a WebSocket handshake from the IP address client. It is then subject to
// the endpoint's limit on unanswered handshakes, until [Lease.Responded].
func (a Admission) ExpectHandshake(client netip.Addr) {
	r := a.lease.retryState()
	r.isHandshake, r.client = true, client
}

// ExpectSubrequest marks the lease as carrying a request to an authentication server on behalf of the IP address
// client. Such a request is never a long poll, so the limit on unanswered handshakes applies to it too.
func (a Admission) ExpectSubrequest(client netip.Addr) {
	if slices.ContainsFunc(a.lease.pool.Endpoints(), func(e *Endpoint) bool { return e.pacer.Handshakes.Samples() }) {
		a.ExpectHandshake(client)
		a.lease.retry.isSubrequest = true
	}
}

func (a Admission) isSubrequest() bool { return a.lease.retry != nil && a.lease.retry.isSubrequest }

// ExpectHandover marks the lease as reconnecting an established WebSocket session that has lost its backend. Such
// leases are queued separately, so that a burst of new clients cannot starve them.
func (a Admission) ExpectHandover() { a.lease.retryState().isHandover = true }

func (a Admission) isHandshake() bool { return a.lease.retry != nil && a.lease.retry.isHandshake }

// isHeldBack reports whether the client has found an endpoint at its limit on unanswered WebSocket handshakes.
func (a Admission) isHeldBack() bool {
	return a.lease.retry != nil && !a.lease.retry.heldBackAt.IsZero()
}

// handshake returns the entry that counts the client among its endpoint's unanswered handshakes, or nil.
func (a Admission) handshake() *pacing.Handshake {
	if a.lease.retry == nil {
		return nil
	}
	return a.lease.retry.handshake
}

// handshakeLimit returns the parameters of the limit on unanswered handshakes for this client.
func (a Admission) handshakeLimit() pacing.Limit {
	l := a.lease
	limit := pacing.Limit{Fixed: l.pool.o.Handshakes, Adaptive: !l.pool.o.Unpaced, HasWaited: a.HasWaited()}
	if a.isHeldBack() {
		limit.Waited = time.Since(l.retry.heldBackAt)
	}
	return limit
}

// isHeldBackBy reports whether the client sends a handshake and e is at its limit on unanswered ones. If so, it records
// when the client was first delayed.
func (a Admission) isHeldBackBy(e *Endpoint) bool {
	l := a.lease
	if !a.isHandshake() || !e.pacer.Handshakes.IsFull(l.retry.client, a.handshakeLimit()) {
		return false
	}
	if !a.isHeldBack() {
		l.retry.heldBackAt = time.Now()
	}
	l.pool.queue.hasPaced.Store(true)
	return true
}

// reserveHandshake counts the client against e's limit on unanswered handshakes, if that applies, and reports false if
// the limit is reached.
func (a Admission) reserveHandshake(e *Endpoint) bool {
	l := a.lease
	isUnlimited := l.pool.o.Unpaced && l.pool.o.Handshakes == 0
	if !a.isHandshake() || isUnlimited {
		return true
	}
	l.retry.handshake = e.pacer.Handshakes.Begin(l.retry.client, a.handshakeLimit())
	return l.retry.handshake != nil
}

// cancelHandshake stops counting the client as an unanswered handshake, and reports whether it was counted.
func (a Admission) cancelHandshake() bool {
	h := a.handshake()
	if h != nil {
		a.lease.retry.handshake = nil
		h.End()
	}
	return h != nil
}

// endHandshake stops counting the client as an unanswered handshake, and lets a queued client start its own.
func (a Admission) endHandshake() {
	l := a.lease
	wasCounted := a.cancelHandshake()
	if !wasCounted {
		return
	}
	if l.pool.o.Handshakes > 0 || l.endpoint.pacer.Handshakes.MayThrottle() {
		l.pool.queue.dispatch()
	}
}

// An abandoned handshake stays open only while its endpoint uses at most 1/lingerSlotsDivisor of its connection limit,
// so that there is still room for a burst of clients.
const lingerSlotsDivisor = 2

// Abandon records that the client has disconnected after its request was sent. It reports whether the backend
// connection should stay open until the response, to track the backend's load. If so, the caller must pass the
// connection to [Admission.Linger].
func (a Admission) Abandon() (lingers bool) {
	l := a.lease
	if l.pool.Waiting() > 0 {
		l.pool.queue.noteClientTimeout()
	}
	h := a.handshake()
	if h == nil {
		return false
	}
	a.endAttempt(abandoned)
	maximum := l.pool.o.Maximum // keep connection slots free for clients that are still connected
	hasFreeSlots := maximum == 0 || lingerSlotsDivisor*l.endpoint.Leases() <= maximum
	lingers = h.Abandon()
	return lingers && hasFreeSlots
}

// awaitsResponse reports whether the backend is still likely to respond to the client's handshake.
func (a Admission) awaitsResponse() bool { return a.handshake() != nil && a.handshake().IsQueued() }

// MayReuse reports whether the client may take an idle keep-alive connection. A WebSocket never returns its connection,
// so a burst of handshakes could take them all. HTTP requests would then need new connections, and wait behind those
// handshakes in the backend's listen queue.
func (a Admission) MayReuse() bool {
	if a.handshake() == nil || a.isSubrequest() {
		return true
	}
	_, pending := a.lease.endpoint.pacer.Handshakes.Status()
	return pending <= 1 && a.lease.pool.Waiting() == 0
}

// HandshakeThrottlePeriod returns the latest period in which clients had to wait because e had too many unanswered
// WebSocket handshakes.
func (e *Endpoint) HandshakeThrottlePeriod() pacing.Period {
	full, _ := e.pacer.Handshakes.Status()
	return full
}

// RecordFirstReplyWait is called when a client's session ends. If the client was still waiting for the reply to its
// first message, the wait is recorded for the overload alarm; see [pacing.FirstMessages].
func (a Admission) RecordFirstReplyWait(client any) {
	if waited := session.WaitedForFirstReply(client); waited > 0 {
		a.lease.pool.firstMessages.Unanswered(waited)
	}
}

// FirstMessages returns the period in which the service's clients kept timing out on the reply to their first message,
// and their estimated timeout.
func (p *Pool) FirstMessages() (pacing.Period, time.Duration) { return p.firstMessages.Status() }

// An abandonedHandshake handles the connection of a WebSocket handshake whose client has left, until the backend
// responds. See [Admission.Abandon].
type abandonedHandshake struct {
	t     session.Transport
	lease Lease
	head  []byte
}

// lingerInterval is how often an abandoned handshake checks that a response is still likely. No client is waiting, so a
// coarse timer is enough.
const lingerInterval = time.Second

// Linger keeps the backend connection t open after its client has left, until the backend answers the WebSocket
// handshake or is no longer expected to. It takes ownership of t and of the lease, which it replaces with an empty one.
// head is the part of the response that has arrived.
func (a Admission) Linger(t session.Transport, head []byte) {
	l := a.lease
	t.SetHandler(&abandonedHandshake{t: t, lease: *l, head: head})
	t.SetTimeout(lingerInterval)
	*l = l.pool.NewLease(l.Request())
}

// Data buffers the backend's response until its head is complete, then records the status and aborts the connection.
func (a *abandonedHandshake) Data(p []byte) {
	var r http1.Response
	a.head = append(a.head, p...)
	n, err := r.ParseFinal(&a.head, http1.Limits{})
	if err == nil && n == 0 {
		return
	}
	if err == nil {
		a.lease.Responded(r.Status)
	}
	a.end()
}

// Timeout waits another second if the backend is still likely to respond, and otherwise aborts the connection.
func (a *abandonedHandshake) Timeout() {
	if a.lease.Admission().awaitsResponse() {
		a.t.SetTimeout(lingerInterval)
	} else {
		a.end()
	}
}

// Drained does nothing, since there is nothing more to send.
func (a *abandonedHandshake) Drained() {}

// EOF aborts the connection, which the backend has closed without a response.
func (a *abandonedHandshake) EOF() { a.end() }

// Closed releases the lease, so that the connection no longer counts against the backend's limits.
func (a *abandonedHandshake) Closed(error) { a.lease.Release() }

// CanRepeat returns true, so that the transport aborts the connection if the backend's full listen queue has dropped
// the request. Otherwise new connections would be delayed until the kernel has retransmitted a request whose client has
// left.
func (a *abandonedHandshake) CanRepeat() bool { return true }

func (a *abandonedHandshake) end() {
	a.lease.Release()
	a.t.SetHandler(session.Ignore{})
	a.t.Abort()
}
