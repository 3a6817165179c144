package upstream

import (
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

// While a backend is frozen, clients pile up in the wait queue. When it resumes, the oldest are about to time out.
// Connecting them would waste the backend's work, make the other clients late too, and start a storm of retries. So the
// queue delays the oldest clients until they disconnect, or outlast the typical client timeout, or the backend proves
// fast enough for all.

// A stall counts the queued clients that have given up since a throttled backend last accepted a connection. It is
// guarded by waitQueue.mu.
type stall struct {
	began             time.Time
	clientTimeouts    int           // the clients that both arrived and gave up during this stall
	waited            time.Duration // the total wait of the clients that gave up
	lastClientTimeout time.Time
}

// noteClientTimeout records that a client has disconnected while queued for a stalled backend. since is when it began
// to wait.
func (s *stall) noteClientTimeout(since time.Time) {
	if waited := time.Since(since); waited >= pacing.MaxQueueDelay && since.After(s.began) {
		s.clientTimeouts, s.waited, s.lastClientTimeout = s.clientTimeouts+1, s.waited+waited, time.Now()
	}
}

// noteGiveUp records that a paced client has disconnected. since is when it began to wait. With InOrder, that counts
// against each endpoint that is stalled; see [Admission.leavesFrozen]. The caller must hold q.mu.
func (q *waitQueue) noteGiveUp(since time.Time) {
	q.stall.noteClientTimeout(since)
	if p := q.state.active.Load(); p.o.Policy == InOrder && time.Since(since) >= pacing.MaxQueueDelay {
		for _, e := range p.resolved.Load().endpoints {
			e.pacer.GiveUp()
		}
	}
}

// timeout estimates the clients' own timeout as the mean wait of those that disconnected. It is 0 if none has done so
// lately.
func (s *stall) timeout() time.Duration {
	mean := s.waited / time.Duration(max(s.clientTimeouts, 1))
	if time.Since(s.lastClientTimeout) > mean {
		return 0
	}
	return mean
}

// A recovery is the period after a frozen backend resumes. Queued clients that are about to time out are delayed during
// it, so that the backend wastes no work on them. It is guarded by waitQueue.mu.
type recovery struct {
	pacer        *pacing.Pacer
	began, until time.Time
	timeout      time.Duration // how long clients wait before they give up
	passed       int           // the number of queued clients that were not delayed
	responses    int
}

// These divisors decide which queued clients are delayed after a frozen backend resumes, and for how long.
const (
	// A client that has waited less than timeout/freshDivisor is not delayed, since it has two thirds of its timeout
	// left for the response.
	freshDivisor = 3
	// A client counts as unlikely to give up once it has waited timeout/patientDivisor longer than the typical timeout.
	// The margin is needed because that timeout is only a mean.
	patientDivisor = 4
	// A client is delayed by at most 1/deferralDivisor of its remaining wait, which leaves the rest for the connect.
	deferralDivisor = 2
)

// isFresh reports whether w had waited for less than a third of the typical client timeout when the backend resumed.
func (r *recovery) isFresh(w *waiter) bool { return r.began.Sub(w.since) < r.timeout/freshDivisor }

// patientAt returns when w will have waited a quarter longer than the typical client timeout, and so is unlikely to
// disconnect.
func (r *recovery) patientAt(w *waiter) time.Time {
	return w.since.Add(r.timeout + r.timeout/patientDivisor)
}

// deferral returns the earliest time at which w may dial the recovering backend. It is at most halfway to w's deadline.
func (r *recovery) deferral(w *waiter) time.Time {
	limit := max(w.timeFrom(r.began)/deferralDivisor, 1)
	switch {
	case w.lease.retry.hasClosed: // this TCP client has closed but its data must be delivered, so spread such dials randomly
		return r.began.Add(rand.N(min(limit, closedSpread*r.timeout)))
	case r.isFresh(w):
		return r.began
	}
	return r.began.Add(min(limit, r.patientAt(w).Sub(r.began)))
}

// closedSpread is the period, as a multiple of the typical client timeout, over which the data of TCP clients that
// closed during a stall is delivered. Spreading it out leaves most of the backend's capacity for the clients that still
// wait.
const closedSpread = 8

// noteProgress checks whether the backend that p throttles has accepted a connection since the last check. If so, and
// clients were timing out meanwhile, it begins a [recovery] to delay those about to time out too. The caller must hold
// q.mu.
func (q *waitQueue) noteProgress(p *pacing.Pacer) {
	at := p.ProgressAt()
	if !at.After(q.stall.began) {
		return
	}
	if timeout := q.stall.timeout(); timeout > 0 {
		q.beginRecovery(&recovery{pacer: p, began: time.Now(), timeout: timeout})
	}
	q.stall = stall{began: at}
}

// beginRecovery delays the queued clients that are about to time out. It does nothing if at least as many clients have
// outlasted the typical timeout as have disconnected. Established sessions that need a new backend cannot retry, and
// are never delayed. The caller must hold q.mu.
func (q *waitQueue) beginRecovery(r *recovery) {
	var paced []*waiter
	patient := 0
	for w := range q.all() {
		s := w.lease.retry
		mayUseBackend := s.awaitedPacer == nil || s.awaitedPacer == r.pacer
		if w.lease.Admission().isPaced() && !s.isHandover && mayUseBackend {
			paced = append(paced, w)
			if !s.hasClosed && r.patientAt(w).Before(r.began) {
				patient++
			}
		}
	}
	if patient >= q.stall.clientTimeouts {
		return
	}
	for _, w := range paced {
		w.notBefore = r.deferral(w)
		switch {
		case !w.notBefore.After(r.began):
			r.passed++
		case w.notBefore.After(r.until):
			r.until = w.notBefore
		}
	}
	q.recovery.Store(r)
}

// noteResponse counts a response from the backend of p. If clients are being delayed because it was frozen, it releases
// them once the response rate suffices to serve all in time. Otherwise it costs one atomic load.
func (q *waitQueue) noteResponse(p *pacing.Pacer) {
	r := q.recovery.Load()
	if r == nil || r.pacer != p {
		return
	}
	q.mu.Lock()
	r.responses++
	backlog := time.Since(r.began) / time.Duration(r.responses) * time.Duration(q.length.Load())
	if isFast := r.responses >= r.passed && backlog < r.timeout/freshDivisor; !isFast && time.Now().Before(r.until) {
		q.mu.Unlock()
		return
	}
	if q.recovery.CompareAndSwap(r, nil) {
		for w := range q.all() {
			w.notBefore = time.Time{}
		}
	}
	q.serveAndUnlock(dispatchScope{})
}

// A TCP client that has sent data stays in the wait queue when it closes. It may only have half-closed, or expect no
// reply, and its data has to be delivered. It counts as having timed out only if it closed after a long wait, and then
// answers the backend's reply with a TCP reset.

// ClientClosed records the FIN of a TCP client whose data is waiting for a backend connection. It reports whether the
// client has probably given up: a deliberate half-close comes right after the request, and a timeout much later.
func (a Admission) ClientClosed() (hasGivenUp bool) {
	l := a.lease
	if !a.HasWaited() {
		return false
	}
	q, since := &l.pool.queue, l.retry.pacedSince
	q.mu.Lock()
	defer q.mu.Unlock()
	w := l.retry.waiter
	if w != nil {
		since = w.since
	}
	if since.IsZero() || time.Since(since) < pacing.MaxQueueDelay {
		return false
	}
	l.retry.hasClosed = true
	if w != nil && w.element != nil {
		w.lease.retry.hasClosed = true
	}
	if a.isPaced() {
		q.noteGiveUp(since)
	}
	return true
}

// overdueWaits is how much longer the data of a closed TCP client may wait for a backend, as a multiple of the original
// timeout. That gives an overloaded backend time to catch up, and still frees the memory eventually.
const overdueWaits = 4

// extendWait gives an expired waiter more time, at the lowest priority, and reports whether it did. It does so once,
// for a TCP client that has closed and was overtaken by newer clients. That client may be a fire-and-forget sender,
// whose data must not be lost. The caller must hold q.mu.
func (q *waitQueue) extendWait(w *waiter) bool {
	r := w.lease.retry
	if !r.hasClosed || r.isOverdue || r.isOnHold || q.wastedAt.Before(w.since) {
		return false
	}
	w.lane.remove(w)
	r.isOverdue, r.deadline = true, r.deadline.Add(overdueWaits*w.timeFrom(w.since))
	q.lanes[overdueLane].insert(w)
	return true
}

// Replied records the first reply of a TCP backend to a client that was queued. The rate of replies tells the wait
// queue whether a backend that was frozen has caught up.
func (a Admission) Replied() { a.lease.pool.queue.noteResponse(&a.lease.endpoint.pacer) }

// RecordWastedReply records that a TCP client had disconnected before the backend replied. That is a sign of overload,
// which makes a long wait queue serve its newest clients first.
func (a Admission) RecordWastedReply() {
	q := &a.lease.pool.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wastedAt = time.Now()
	q.patience.GiveUp(pacing.MaxQueueDelay)
}

// noteClientTimeout records that a client has disconnected while waiting for a backend's response, which is a sign of
// overload.
func (q *waitQueue) noteClientTimeout() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.patience.GiveUp(pacing.MaxQueueDelay)
}
