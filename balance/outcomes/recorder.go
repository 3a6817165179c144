package outcomes

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/striped"
)

// numBuckets is the size of the ring of per-tick counters. It is a power of two above settleTicks, so that a tick's
// counts are final before its bucket is reused.
const numBuckets = 8

// A Recorder counts the successes and failures of one service's clients. It stores nothing per session: a success is a
// start that no failure follows. It is safe for any goroutine, and recording takes no lock. A nil Recorder records
// nothing.
type Recorder struct {
	tick     atomic.Uint32
	attempts striped.Counter[int64] // clients since the last tick
	buckets  [numBuckets]bucket     // a ring of counters, indexed by the tick in which a client began
	seen     addressSet             // addresses of all clients so far

	mu          sync.Mutex
	settled     uint32 // the oldest tick whose counts are not final yet
	estimate    Estimate
	failedAddrs addressSet // addresses of the clients in the estimate's streak of failures
}

// A bucket counts the clients that began in one tick. Those that are dialing or open have no outcome yet.
type bucket struct {
	dialing, open, failed, rejected atomic.Int64
	succeeded                       striped.Counter[int64] // every loop counts its responses here

	limit atomic.Uint32 // the configured Limit at which a client gave up; see Recorder.NoteLimit

	dialers, failedAddrs addressSet // addresses of the clients that have dialed, and of those that have failed
}

func (b *bucket) fail(client Client) {
	b.failedAddrs.add(client)
	b.failed.Add(1)
}

// A Ticket identifies a new session that may still turn out to be a failure. The zero value means no session.
type Ticket uint8

// Start records that a client is connected to its backend. The client counts as a success unless [Recorder.End] reports
// otherwise within [SettleTime].
func (r *Recorder) Start(client Client) Ticket {
	if r == nil {
		return 0
	}
	r.seen.add(client)
	r.attempts.Add(1)
	i := r.tick.Load() % numBuckets
	r.buckets[i].open.Add(1)
	return Ticket(i + 1)
}

// End records that the backend has closed the WebSocket of t. age is the age of the session, and code is the close
// code, or 1006 if the backend sent none.
func (r *Recorder) End(t Ticket, client Client, code uint16, age time.Duration) {
	if r == nil || t == 0 || age > SettleTime || (r.tick.Load()-uint32(t-1))%numBuckets > settleTicks {
		return
	}
	b := &r.buckets[t-1]
	switch {
	case code <= 1001, code == 1005:
		b.succeeded.Add(1)
	case IsServerFault(code):
		b.fail(client)
	default: // 1008 and application-defined codes probably blame the client
		b.rejected.Add(1)
	}
	b.open.Add(-1)
}

// IsServerFault reports whether a backend's WebSocket close code blames the server: 1006, and 1011 to 1014.
func IsServerFault(code uint16) bool { return code == 1006 || code >= 1011 && code <= 1014 }

// IsFailedStart reports whether a session has failed to start, given the backend's close code and the session's age.
func IsFailedStart(code uint16, age time.Duration) bool {
	return IsServerFault(code) && age <= SettleTime
}

// Respond records the final HTTP status that a client received.
func (r *Recorder) Respond(client Client, status int) {
	if r == nil {
		return
	}
	r.seen.add(client)
	r.attempts.Add(1)
	b := &r.buckets[r.tick.Load()%numBuckets]
	switch {
	case status >= http.StatusInternalServerError:
		b.fail(client)
	case status >= http.StatusBadRequest:
		b.rejected.Add(1)
	default:
		b.succeeded.Add(1)
	}
}

// Refuse records that no backend was available for a client.
func (r *Recorder) Refuse(client Client) { r.Respond(client, http.StatusBadGateway) }

// EndStreak resets the count of consecutive failures, so that all balancers in the cluster treat the service as healthy
// again.
func (r *Recorder) EndStreak() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.estimate.Streak, r.estimate.LastFailure = 0, time.Time{}
	r.failedAddrs.clear()
}

// Settle starts the next tick, and returns the updated success and failure statistics. The clients of a tick are added
// once all of them have an outcome, oldest tick first. The count of consecutive failures is capped below minStreak
// while they come from too few addresses.
func (r *Recorder) Settle(now time.Time) Estimate {
	r.mu.Lock()
	defer r.mu.Unlock()
	tick := r.tick.Add(1)
	for ; r.settled != tick; r.settled++ {
		b, age := &r.buckets[r.settled%numBuckets], tick-r.settled
		if age <= settleTicks && b.open.Load()+b.dialing.Load() > 0 {
			break
		}
		r.estimate.Add(b.take(now.Add(-time.Duration(age)*Tick), &r.failedAddrs))
	}
	r.estimate.Attempts += uint16(r.attempts.Take())

	// If the latest clients have failed, report that without waiting for the outcome of older sessions. Otherwise a
	// busy member would look healthy in the first seconds of a shared outage, and the other members would be blamed.
	e := r.estimate
	for age := uint32(1); age <= tick-r.settled; age++ {
		b := &r.buckets[(tick-age)%numBuckets]
		hasOpen, hasFailed := b.open.Load() > 0, b.failed.Load() > 0
		if b.succeeded.Load() > 0 || hasOpen && !hasFailed {
			break
		}
		if hasFailed && !hasOpen { // Sessions that began beside failed ones may be about to fail too, and prove nothing.
			e.LastFailure = now.Add(-time.Duration(age) * Tick)
			break
		}
	}
	if r.seen.isFull() && !r.failedAddrs.isFull() {
		e.Streak = min(e.Streak, minStreak-1) // enough to stop rebalancing, but too few to declare the member unhealthy
	}
	return e
}

// take empties b, and returns its outcomes. Sessions that are still open count as successes. Clients that are still
// dialing count as failures, unless the bucket has a success, which shows that they are only slow. take also updates
// failedAddrs, the addresses in the current streak of failures.
func (b *bucket) take(at time.Time, failedAddrs *addressSet) Batch {
	batch := Batch{
		At:         at,
		Successes:  int(max(b.open.Swap(0), 0) + b.succeeded.Take()),
		Failures:   int(b.failed.Swap(0)),
		Rejections: int(b.rejected.Swap(0)),
		Limit:      Limit(b.limit.Swap(0)),
	}
	dialing := int(max(b.dialing.Swap(0), 0))
	if dialing > 0 && batch.Successes == 0 {
		batch.Failures += dialing
		failedAddrs.addAll(&b.dialers)
	}
	failedAddrs.addAll(&b.failedAddrs)
	if batch.Successes > 0 {
		failedAddrs.clear()
	}
	b.dialers.clear()
	b.failedAddrs.clear()
	return batch
}
