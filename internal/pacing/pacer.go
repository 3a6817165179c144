// Package pacing limits the rate of new connections to a server to what its listen queue can hold.
//
// A kernel acknowledges a connection only if it fits into the listen queue, and drops the rest. TCP retransmits those
// after one second and then with exponential backoff, long after the server has become idle. A [Pacer] does nothing
// until the TCP state of its dials shows such drops. From then on it limits the number of concurrent connects (the
// window). A connect that is not acknowledged within about two round trips is aborted, and the client that has waited
// longest dials next.
//
// The window depends on TCP acknowledgments, not on responses. So a server that handles logins one at a time always has
// a full queue to work on, and a server that is slow but accepts every connection is never throttled. Several gateways
// can share a server without coordinating.
//
// A server that accepts every connection drops none. For such a server, [Handshakes] limits how many handshakes await
// their response. A [WaitQueue] orders the clients that wait under overload.
package pacing

import (
	"cmp"
	"math"
	"sync"
	"time"
)

const (
	// holdTime is how long connects stay throttled after the listen queue last overflowed, or a client last had to
	// wait.
	holdTime = 5 * time.Second

	// overflowDropRate is the drop rate above which the cause is taken to be a full listen queue rather than packet
	// loss. The drop rate is a moving average in which each connect has the weight dropWeight, so three drops in a row
	// exceed the threshold.
	overflowDropRate, dropWeight = 0.3, 1.0 / 8

	// A connect counts as dropped if it is not acknowledged within two round trips plus minAckTimeout. The margin is
	// short so that redials keep up with a server that empties a small listen queue in 10 ms.
	minAckTimeout = 3 * time.Millisecond
	// maxBackoff caps the extra time between redials while the server acknowledges nothing. With a longer backoff,
	// another gateway that redials more often would win every opening in the listen queue.
	maxBackoff = 20 * time.Millisecond
	// unknownRTT is the assumed round-trip time until one has been measured.
	unknownRTT = 100 * time.Millisecond

	// reorderTime is the tolerance for a server that responds out of order. A connection counts as overtaken only if
	// the server has answered another that was dialed at least this much later.
	reorderTime = 2 * time.Second
)

// A Queue holds the clients that wait for a [Pacer] to allow their connect.
type Queue interface {
	// OnRoom is called, without any lock, when p allows a connect again after it has refused one.
	OnRoom(p *Pacer)
}

// A Pacer limits the concurrent connects to one server address while its listen queue overflows. It is safe for any
// goroutine. Only Queue has to be set before use.
type Pacer struct {
	Queue      Queue
	Handshakes Handshakes

	mu          sync.Mutex
	inFlight    int // the number of unacknowledged connects, throttled or not
	window      window
	blockers    int           // the number of connections awaiting a TCP retransmission, for which new connects pause
	until       time.Time     // when the throttling of connects ends; zero while it is off
	hasDemand   bool          // a client has had to wait for a connect since the last call of Queue.OnRoom
	hasRTTProbe bool          // a connect is being kept open to measure the round trip; see Watch.keepAsRTTProbe
	suspended   bool          // pacing is off until the server accepts a connection again
	rtt         time.Duration // the round-trip time; 0 until Watch.Check has measured it
	sampledAt   time.Time     // when the latest dial began that was asked to measure the round trip
	fastest     time.Duration // the fastest response so far, or 0; it stands in for an unknown rtt
	dropRate    float64
	overflowAt  time.Time // when a connect was last dropped while the drop rate indicated a full listen queue

	progressAt   time.Time // when the server last acknowledged or responded
	stalledSince time.Time // when the current run of drops began; zero after any progress
	giveUps      int       // the clients that have given up during that run
	servedAt     time.Time // when the server last responded
	refusedAt    time.Time // when the server first rejected a handshake after its last success
	servedDial   time.Time // when the newest answered connection was dialed

	status Status
}

// A Status describes the overflows of a server's listen queue, for operators.
type Status struct {
	Drops uint64 // connections that the server has dropped, in total
	// Period is the latest span in which the server dropped some connections and accepted others. That excludes a host
	// that is down.
	Period
}

// Status returns how many connections the server has dropped, and when its listen queue last overflowed.
func (p *Pacer) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

// ProgressAt returns when the server last acknowledged a connection, or responded on a new one.
func (p *Pacer) ProgressAt() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.progressAt
}

// IsStalled reports whether the server has dropped every connection for about one SYN retransmission timeout. A server
// that is only busy would have accepted some.
func (p *Pacer) IsStalled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isStalled()
}

func (p *Pacer) isStalled() bool {
	return !p.stalledSince.IsZero() && time.Since(p.stalledSince) >= rttProbeTime
}

// GiveUp records that a client has given up waiting. It counts only while the server is stalled.
func (p *Pacer) GiveUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isStalled() {
		p.giveUps++
	}
}

// GiveUps returns how many clients have given up during the server's latest stall.
func (p *Pacer) GiveUps() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.giveUps
}

// IsFull reports whether the limit on concurrent connects is reached. If so, [Queue.OnRoom] is called once there is
// room again.
func (p *Pacer) IsFull() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isFull()
}

func (p *Pacer) isFull() bool {
	if p.until.IsZero() {
		return false
	}
	now := time.Now()
	if !p.isPacing(now) || p.hasRoom(now) {
		return false
	}
	p.hasDemand, p.until = true, now.Add(holdTime)
	return true
}

func (p *Pacer) hasRoom(now time.Time) bool {
	return p.blockers == 0 && p.inFlight < p.window.size(now, p.rtt, p.dropRate)
}

func (p *Pacer) isPacing(now time.Time) bool {
	if !p.until.IsZero() && !now.Before(p.until) {
		p.until, p.stalledSince = time.Time{}, time.Time{}
	}
	return !p.until.IsZero()
}

// Reserve claims one of the allowed concurrent connects, and reports false if all are in use. After true, the caller
// must use the reservation with [Pacer.Begin] or free it with [Pacer.Cancel].
func (p *Pacer) Reserve() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isFull() {
		return false
	}
	p.inFlight++
	return true
}

// Cancel frees a reserved connect for another client, without recording a success or a drop.
func (p *Pacer) Cancel() {
	p.mu.Lock()
	p.inFlight--
	p.notifyAndUnlock()
}

func (p *Pacer) notifyAndUnlock() {
	hasRoom := false
	if p.hasDemand {
		hasRoom = p.until.IsZero() || p.hasRoom(time.Now())
	}
	p.hasDemand = p.hasDemand && !hasRoom
	p.mu.Unlock()
	if hasRoom {
		p.Queue.OnRoom(p)
	}
}

// Suspend turns pacing off until the server accepts a connection again. It is for a server that refuses connections, or
// has accepted none for a whole connect timeout. Its clients must fail, or fail over, as quickly as they would without
// pacing.
func (p *Pacer) Suspend() {
	p.mu.Lock()
	p.suspended, p.until = true, time.Time{}
	p.notifyAndUnlock()
}

// Refused records that the server has rejected a handshake, and suspends pacing if it has rejected all of them for half
// a second. Such a server may still pass health probes, each of which marks it up for a moment. Without pacing, all
// waiting clients can try it in that moment.
func (p *Pacer) Refused() {
	const longEnough = 500 * time.Millisecond
	p.mu.Lock()
	if !p.refusedAt.After(p.servedAt) {
		p.refusedAt = time.Now()
	}
	refusesAll := time.Since(p.refusedAt) >= longEnough
	p.mu.Unlock()
	if refusesAll {
		p.Suspend()
	}
}

// Served records that the server has responded on a new connection, elapsed after the dial. That counts as progress,
// because a server that accepts in batches may acknowledge no connect for a long time.
func (p *Pacer) Served(elapsed time.Duration) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noteProgress(now)
	if p.fastest == 0 || elapsed < p.fastest {
		p.fastest = elapsed
	}
	p.servedAt, p.servedDial = now, latest(p.servedDial, now.Add(-elapsed))
}

// IsQueued reports whether an unanswered connection, dialed age ago, seems to be waiting in the listen queue, because
// the server is responding to connections that were dialed earlier. If so, the caller should extend its timeout.
func (p *Pacer) IsQueued(age time.Duration) bool {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Sub(p.servedAt) < min(age, holdTime) && p.servedDial.Before(now.Add(reorderTime-age))
}

func (p *Pacer) noteProgress(now time.Time) {
	if !p.stalledSince.IsZero() && p.isPacing(now) && p.dropRate > overflowDropRate {
		if now.Sub(p.status.Until) > holdTime {
			p.status.Since = p.stalledSince
		}
		p.status.Until = now
	}
	p.dropRate -= dropWeight * p.dropRate
	p.progressAt, p.stalledSince, p.suspended = now, time.Time{}, false
}

func (p *Pacer) noteAcknowledged(now time.Time, rtt, connectTime time.Duration) {
	p.noteProgress(now)
	if rtt > 0 {
		p.rtt = max(rtt, p.rtt-(p.rtt-rtt)/4)
	}
	p.window.add(now, p.rtt, connectTime)
}

// noteLoss counts an unacknowledged connection, and reports whether the drop rate indicates a full listen queue rather
// than packet loss.
func (p *Pacer) noteLoss() bool {
	p.dropRate += dropWeight * (1 - p.dropRate)
	return p.dropRate > overflowDropRate
}

// noteDrop records that the server has dropped the connection that w monitors, and turns pacing on if necessary.
func (p *Pacer) noteDrop(now time.Time, w *Watch) {
	isOverflowing := p.noteLoss()
	if isOverflowing || !p.isPacing(now) {
		p.until = now.Add(holdTime)
	}
	if isOverflowing && !w.wasConnected {
		p.overflowAt = now
	}
	p.status.Drops++
	if p.stalledSince.IsZero() {
		p.stalledSince, p.giveUps = latest(w.began, p.progressAt), 0
	}
}

// ackTimeout returns how long to wait for the server's TCP acknowledgment before a packet counts as dropped.
func (p *Pacer) ackTimeout(now time.Time) time.Duration {
	d := minAckTimeout + 2*cmp.Or(p.rtt, p.fastest, unknownRTT)
	if !p.stalledSince.IsZero() {
		d += min(now.Sub(p.stalledSince)/8, maxBackoff)
	}
	return d
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// A window computes the limit on concurrent connects.
//
// The limit should be small. A SYN that finds the listen queue full is simply dropped. But if several SYNs compete for
// the queue's last free entry, all are acknowledged, and all connections but one are then half-open, which takes the
// kernel 200 ms to reveal. With one connect at a time that cannot happen, and one is enough unless the server is
// distant or fast.
//
// So the limit is only as large as the server's accept rate needs. By Little's law, that is the total duration of the
// successful connects in a period, divided by the period. It is multiplied by a gain, so that the rate can grow.
type window struct {
	connectSeconds float64 // the total duration of recent successful connects in seconds, decaying exponentially
	at             time.Time
}

const (
	// minPeriod is the shortest time constant for the exponential decay of window.connectSeconds.
	minPeriod = 50 * time.Millisecond
	// The connect limit is the measured concurrency times a gain, which falls from maxGain to minGain as the drop rate
	// rises to minGainDropRate.
	maxGain, minGain, minGainDropRate = 3, 1.25, 0.15
)

func period(rtt time.Duration) float64 { return max(2*rtt, minPeriod).Seconds() }

func (w *window) connectSecondsAt(now time.Time, rtt time.Duration) float64 {
	return w.connectSeconds * math.Exp(-now.Sub(w.at).Seconds()/period(rtt))
}

// add records a successful connect. connectTime is how long it counted against the limit on concurrent connects.
func (w *window) add(now time.Time, rtt, connectTime time.Duration) {
	w.connectSeconds, w.at = w.connectSecondsAt(now, rtt)+min(connectTime.Seconds(), period(rtt)), now
}

func (w *window) size(now time.Time, rtt time.Duration, dropRate float64) int {
	gain := minGain + (maxGain-minGain)*max(1-dropRate/minGainDropRate, 0)
	return 1 + int(gain*w.connectSecondsAt(now, rtt)/period(rtt))
}
