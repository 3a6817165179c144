package outcomes

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Tick is the interval between two calls of [Recorder.Settle].
	Tick = time.Second
	// settleTicks is how long a session has to last to be a success, unless it ends in order.
	settleTicks = 4
	// SettleTime is the most time after its start in which a session can fail.
	SettleTime = (settleTicks + 1) * Tick

	// recentTime is how long a client counts as recent. Older sessions may just expire, and a newcomer has none of those.
	recentTime = time.Minute
	// Fade is the weight that a count of recent clients keeps with each tick.
	Fade = 1 - float64(Tick)/float64(recentTime)

	numBuckets = 8
	// unservedTicks is half of the time for which an address is in [Estimate.Unserved] at most.
	unservedTicks = 5
)

// A Recorder settles the outcomes of the clients of one service. It keeps no memory for a session: successes are the starts
// that no failure has followed. It is safe for any goroutine, and only Settle takes a lock. A nil Recorder records nothing.
type Recorder struct {
	tick     atomic.Uint32
	attempts atomic.Uint32      // since the last tick
	lost     atomic.Uint32      // likewise
	buckets  [numBuckets]bucket // by the tick in which a client began
	unserved atomic.Uint64      // Addresses

	mu       sync.Mutex
	settled  uint32 // the first tick that is not
	estimate Estimate
	losses   losses
	earlier  Addresses // unserved, before it was last cleared
}

type bucket struct {
	started, failed, rejected, dialing atomic.Int64
	sampled, failedAt, dialedFor       atomic.Uint64 // Addresses
}

// A Ticket stands for a session whose outcome is open. The zero value stands for none.
type Ticket uint8

// A Client has an address, which may cost a system call.
type Client interface {
	RemoteAddr() netip.AddrPort
}

// Start records that a client has got its backend. It counts as a success unless [Recorder.End] follows within [SettleTime].
func (r *Recorder) Start(c Client) Ticket {
	if r == nil {
		return 0
	}
	r.attempts.Add(1)
	i := r.tick.Load() % numBuckets
	if b := &r.buckets[i]; b.started.Add(1) == 1 {
		b.sampled.Store(uint64(AddressOf(c.RemoteAddr().Addr())))
	}
	return Ticket(i + 1)
}

// End records that the backend has ended the WebSocket of t at the given age with a close code, which is 1006 if it has sent none.
func (r *Recorder) End(t Ticket, c Client, code uint16, age time.Duration) {
	switch {
	case r == nil, t == 0, code <= 1001, code == 1005, age > recentTime:
	case age > SettleTime || !r.isOpen(t):
		r.lose(c)
	case IsServerFault(code):
		r.buckets[t-1].fail(r.lose(c))
	default: // as 1008 and the codes of applications
		r.reject(t, c)
	}
}

// reject records that the backend has turned the client of t away, which is probably the client's fault.
func (r *Recorder) reject(t Ticket, c Client) {
	r.lose(c)
	r.buckets[t-1].rejected.Add(1)
	r.buckets[t-1].started.Add(-1)
}

func (r *Recorder) isOpen(t Ticket) bool {
	return (r.tick.Load()-uint32(t-1))%numBuckets <= settleTicks
}

// Refuse records that a client has got no backend.
func (r *Recorder) Refuse(c Client) {
	if r != nil {
		r.refuseIn(&r.buckets[r.tick.Load()%numBuckets], c)
	}
}

func (r *Recorder) refuseIn(b *bucket, c Client) {
	r.attempts.Add(1)
	b.started.Add(1)
	b.fail(r.lose(c))
}

// lose notes a client that has failed or was rejected, and returns its address.
func (r *Recorder) lose(c Client) Addresses {
	a := AddressOf(c.RemoteAddr().Addr())
	r.unserved.Or(uint64(a))
	r.lost.Add(1)
	return a
}

func (b *bucket) fail(a Addresses) {
	b.failedAt.Or(uint64(a))
	b.failed.Add(1)
}

// Settle begins the next tick, and returns the estimate. Clients settle in the order of their starts, and at once if all have failed.
func (r *Recorder) Settle(now time.Time) Estimate {
	r.mu.Lock()
	defer r.mu.Unlock()
	for tick := r.tick.Add(1); r.settled != tick; r.settled++ {
		b, age := &r.buckets[r.settled%numBuckets], tick-r.settled
		if age <= settleTicks && (b.started.Load() > b.failed.Load() || b.dialing.Load() > 0) {
			break
		}
		failed := int(b.failed.Swap(0))
		batch := Batch{
			At: now.Add(-time.Duration(age) * Tick), Successes: max(int(b.started.Swap(0))-failed, 0), Failures: failed, Rejections: int(b.rejected.Swap(0)),
			Succeeded: Addresses(b.sampled.Swap(0)), Failed: Addresses(b.failedAt.Swap(0)),
		}
		b.takeDials(&batch)
		r.estimate.Add(batch)
	}
	if r.tick.Load()%unservedTicks == 0 {
		r.earlier = Addresses(r.unserved.Swap(0))
	}
	e, attempts := &r.estimate, r.attempts.Swap(0)
	e.Attempts, e.Unserved = e.Attempts+uint16(attempts), r.earlier|Addresses(r.unserved.Load())
	e.Recent, e.Lost = Fade*e.Recent+float64(attempts), r.losses.add(r.lost.Swap(0), attempts > 0)
	return r.estimate
}

// losses computes [Estimate.Lost].
type losses struct {
	total   float64 // fades
	latest  float64 // of about 5 s
	burst   float64 // the peak of latest; it fades
	silence int     // ticks since the first client after the last loss
}

// add counts the losses of a tick, and returns the estimate.
func (l *losses) add(n uint32, hasClients bool) float64 {
	const latestFade, burstFactor, maxSilence = 0.8, 1.5, 30
	switch {
	case n > 0:
		l.silence = 0
	case l.silence >= maxSilence:
		*l = losses{}
	case l.silence > 0 || hasClients:
		l.silence++
	}
	l.total, l.latest = Fade*l.total+float64(n), latestFade*l.latest+float64(n)
	l.burst = max(Fade*l.burst, l.latest)
	return max(l.total-burstFactor*l.burst, 0)
}

// IsServerFault reports whether a backend's WebSocket close code blames the server: 1006, and 1011 to 1014.
func IsServerFault(code uint16) bool { return code == 1006 || code >= 1011 && code <= 1014 }

// Respond records a client that has got a final HTTP status.
func (r *Recorder) Respond(c Client, status int) {
	switch {
	case r == nil:
	case status >= 500:
		r.Refuse(c)
	case status >= 400:
		r.reject(r.Start(c), c)
	default:
		r.Start(c)
	}
}
