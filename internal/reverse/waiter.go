package reverse

import (
	"container/list"
	"fmt"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A waiter is a client of the outer gateway that no inner gateway has accepted yet. It is either queued or offered to
// one tunnel, and meanwhile the [engine.Carrier] of the connecting conn that its service has dialed.
//
// What the service wrote right after dialing, such as a WebSocket handshake, is early data: it goes out with every
// offer and must be safe to repeat. Later writes wait until the client is accepted, so they arrive only once.
type waiter struct {
	shard   *outerShard
	name    *OuterName
	conn    *engine.Carried
	client  netip.AddrPort // the client's address; zero for a health check
	started time.Time
	timer   *engine.Timer // nil once the wait is over

	element   *list.Element // the entry in the wait queue; nil unless queued
	offer     offer         // the pending offer; nil unless offered
	sentEarly int           // bytes sent with the offer
	offers    int
}

// An offer is a stream or an idle connection on which a client has been announced.
type offer interface{ cancelOffer() }

const maxWaiters = 10_000 // the most clients that may wait for one name

func (sh *outerShard) dial(n *OuterName, open func(*engine.Conn) engine.Handler) {
	w := &waiter{shard: sh, name: n, started: time.Now()}
	w.conn = sh.loop.Carry(w)
	w.timer = sh.loop.After(n.Timeout, w.expire)
	waiting := n.waiting.Add(1)
	w.conn.Dial(open)
	switch {
	case w.timer == nil: // the open callback has already closed the conn
	case waiting > maxWaiters:
		n.turnedAway.Add(1)
		w.conn.Fail(outage.Unavailable(fmt.Sprintf("%d clients are already waiting for an inner gateway for %s", maxWaiters, n.Label)))
	default:
		w.element = w.queue().PushBack(w)
		w.countQueued(1)
		sh.dispatch(n)
	}
}

func (w *waiter) queue() *list.List { return &w.shard.queues[w.name.index].waiters }

func (w *waiter) countQueued(delta int64) {
	w.name.perLoop[w.shard.loop.Index()].waiters.Add(delta)
	w.shard.scheduleTick()
}

func (w *waiter) dequeue() {
	if w.element != nil {
		w.queue().Remove(w.element)
		w.element = nil
		w.countQueued(-1)
	}
}

// startOffer dequeues the waiter and returns its early data, which the caller must not retain.
func (w *waiter) startOffer(o offer) []byte {
	w.dequeue()
	early := w.conn.Queued()
	early = early[:min(len(early), minWindow)] // a new stream must stay within its initial window
	w.offer, w.sentEarly = o, len(early)
	if w.offers > 0 {
		w.name.retries.Add(1)
	}
	w.offers++
	return early
}

// requeue cancels the offer and puts the waiter at the front of the queue.
func (w *waiter) requeue() {
	w.offer.cancelOffer()
	w.offer, w.element = nil, w.queue().PushFront(w)
	w.countQueued(1)
}

// connect completes the dial, and hands the conn to the tunnel that has accepted it.
func (w *waiter) connect(tunnel engine.Carrier) {
	w.stopWaiting()
	w.name.served.Add(1)
	w.name.totalWait.Add(int64(time.Since(w.started)))
	w.conn.Connect(tunnel, w.sentEarly)
}

func (w *waiter) stopWaiting() {
	w.timer.Stop()
	w.timer = nil
	w.name.waiting.Add(-1)
}

func (w *waiter) expire() {
	w.name.timedOut.Add(1)
	w.conn.Fail(w.name.noTunnelError())
}

// For receives the client's address from [engine.Conn.For].
func (w *waiter) For(client netip.AddrPort) { w.client = client }

// Release implements [engine.Carrier]: the dial has failed or was canceled.
func (w *waiter) Release(bool) {
	w.shard.queues[w.name.index].patience.GiveUp(time.Since(w.started))
	w.stopWaiting()
	w.dequeue()
	if w.offer != nil {
		w.offer.cancelOffer()
	}
}

// Addr and the following methods implement the rest of [engine.Carrier]. A waiter carries no data. It does not survive
// a reload, after which the service dials again.
func (w *waiter) Addr() netip.AddrPort    { return w.name.Addr }
func (w *waiter) Lasts() bool             { return false }
func (w *waiter) Take([]byte) (int, bool) { return 0, true }
func (w *waiter) Delivered(int)           {}
func (w *waiter) End()                    {}
