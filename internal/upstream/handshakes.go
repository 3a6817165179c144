package upstream

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/pacing"
)

// The pacer of an endpoint also limits its unanswered WebSocket handshakes; see [pacing.Handshakes]. A lease takes a place
// there together with its slot, and returns it with the response.

// ExpectHandshake says that the lease is for the WebSocket handshake of client, until [Lease.Responded].
func (l *Lease) ExpectHandshake(client netip.Addr) {
	r := l.retryState()
	r.isHandshake, r.client = true, client
}

// ExpectSubrequest says that the lease asks an authentication server about client. That is never a long poll, so it is
// limited like a handshake.
func (l *Lease) ExpectSubrequest(client netip.Addr) {
	if slices.ContainsFunc(l.pool.Endpoints(), func(e *Endpoint) bool { return e.pacer.Handshakes.Samples() }) {
		l.ExpectHandshake(client)
		l.retry.isSubrequest = true
	}
}

func (l *Lease) isSubrequest() bool { return l.retry != nil && l.retry.isSubrequest }

// ExpectHandover says that the handshake is for an established session that has lost its backend.
func (l *Lease) ExpectHandover() { l.retryState().isHandover = true }

func (l *Lease) isHandshake() bool { return l.retry != nil && l.retry.isHandshake }

// isHeldBack reports whether l has met a limit on unanswered handshakes.
func (l *Lease) isHeldBack() bool { return l.retry != nil && !l.retry.heldBackAt.IsZero() }

// handshake returns the place that l holds, or nil.
func (l *Lease) handshake() *pacing.Handshake {
	if l.retry == nil {
		return nil
	}
	return l.retry.handshake
}

func (l *Lease) handshakeLimit() pacing.Limit {
	limit := pacing.Limit{Fixed: l.pool.o.Handshakes, Adaptive: !l.pool.o.Unpaced, HasWaited: l.HasWaited()}
	if l.isHeldBack() {
		limit.Waited = time.Since(l.retry.heldBackAt)
	}
	return limit
}

// holdsBack reports whether l is for a handshake that e has no place for.
func (e *Endpoint) holdsBack(l *Lease) bool {
	if !l.isHandshake() || !e.pacer.Handshakes.IsFull(l.retry.client, l.handshakeLimit()) {
		return false
	}
	if !l.isHeldBack() {
		l.retry.heldBackAt = time.Now()
	}
	l.pool.queue.hasPaced.Store(true)
	return true
}

// reserveHandshake takes a place if l is for a handshake, and reports false if there is none.
func (e *Endpoint) reserveHandshake(l *Lease) bool {
	isUnlimited := l.pool.o.Unpaced && l.pool.o.Handshakes == 0
	if !l.isHandshake() || isUnlimited {
		return true
	}
	l.retry.handshake = e.pacer.Handshakes.Begin(l.retry.client, l.handshakeLimit())
	return l.retry.handshake != nil
}

// cancelHandshake returns the place of l, and reports whether it had one.
func (l *Lease) cancelHandshake() bool {
	h := l.handshake()
	if h != nil {
		l.retry.handshake = nil
		h.End()
	}
	return h != nil
}

// endHandshake gives the place of l to a waiting client.
func (l *Lease) endHandshake() {
	hadPlace := l.cancelHandshake()
	if !hadPlace {
		return
	}
	if l.pool.o.Handshakes > 0 || l.endpoint.pacer.Handshakes.IsLimited() {
		l.pool.queue.dispatch()
	}
}

// Abandon records that the client has left a request that the backend has received. If it reports true, the caller must
// pass the connection to [Lease.Linger].
func (l *Lease) Abandon() (lingers bool) {
	if l.pool.Waiting() > 0 {
		l.pool.queue.noteDeparture()
	}
	h := l.handshake()
	if h == nil {
		return false
	}
	l.endAttempt(abandoned)
	maximum := l.pool.o.Maximum // scarce slots are for clients that are still there
	hasSpareSlots := maximum == 0 || 2*l.endpoint.Leases() <= maximum
	lingers = h.Abandon()
	return lingers && hasSpareSlots
}

// awaitsResponse reports whether the backend is likely to respond to the handshake of l yet.
func (l *Lease) awaitsResponse() bool { return l.handshake() != nil && l.handshake().IsQueued() }

// MayReuse reports whether l may take an idle connection. A WebSocket never returns it, so a crowd of them would leave
// none for requests, which would then wait behind that crowd in the backend's listen queue.
func (l *Lease) MayReuse() bool {
	if l.handshake() == nil || l.isSubrequest() {
		return true
	}
	_, pending := l.endpoint.pacer.Handshakes.Status()
	return pending <= 1 && l.pool.Waiting() == 0
}

// HeldBack returns when handshakes have last had to wait for e.
func (e *Endpoint) HeldBack() pacing.Period {
	full, _ := e.pacer.Handshakes.Status()
	return full
}

// ClientLeft records whether the client of a finished session left without a reply to its first message; see
// [pacing.FirstMessages].
func (l *Lease) ClientLeft(client any) {
	if waited := session.WaitedForFirstReply(client); waited > 0 {
		l.pool.firstMessages.Unanswered(waited)
	}
}

// FirstMessages returns when the service's clients have timed out waiting for the reply to their first message, and after
// how long.
func (p *Pool) FirstMessages() (pacing.Period, time.Duration) { return p.firstMessages.Status() }

// An abandonedHandshake handles the connection of a WebSocket handshake whose client has left, until the backend responds.
// See [Lease.Abandon].
type abandonedHandshake struct {
	t     session.Transport
	lease Lease
	head  []byte
}

// Linger takes over t, the connection of an abandoned handshake, and what l holds. head is the response so far.
func (l *Lease) Linger(t session.Transport, head []byte) {
	t.SetHandler(&abandonedHandshake{t: t, lease: *l, head: head})
	t.SetTimeout(time.Second)
	*l = l.pool.NewLease(l.Request())
}

// Data implements [session.Handler], as the following methods do.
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

func (a *abandonedHandshake) Timeout() {
	if a.lease.awaitsResponse() {
		a.t.SetTimeout(time.Second)
	} else {
		a.end()
	}
}

func (a *abandonedHandshake) Drained()     {}
func (a *abandonedHandshake) EOF()         { a.end() }
func (a *abandonedHandshake) Closed(error) { a.lease.Release() }

// CanRepeat lets the transport give the connection up if the backend's listen queue has dropped the handshake. Otherwise
// new connections would be held back until the kernel has delivered what nobody waits for.
func (a *abandonedHandshake) CanRepeat() bool { return true }

func (a *abandonedHandshake) end() {
	a.lease.Release()
	a.t.SetHandler(session.Ignore{})
	a.t.Abort()
}
