// Package pacing limits new connections to a server to what its listen queue takes.
//
// A kernel acknowledges a connection only if it fits the listen queue, and drops the rest. TCP repeats those after one
// second and then ever more slowly, long after the server has become idle. A [Pacer] does nothing until the kernel
// shows such drops. From then on it allows a window of connects at a time. One that is not acknowledged within a round
// trip is given up, and its place goes to the client that has waited longest.
//
// The window follows acknowledgments, not responses. So a server that logs clients in one by one always has a full queue,
// and one that is slow but accepts them all is never held back. Several gateways can share a server without talking.
//
// A server that accepts every connection drops none. There, [Handshakes] limits how many await their response.
package pacing

import (
	"cmp"
	"sync"
	"time"
)

const (
	// holdTime is how long pacing lasts after the last overflow, or the last client that found the window full.
	holdTime = 5 * time.Second

	// overflowing is the share of drops among the latest connections that tells a full queue from a lossy path. Three in a
	// row exceed it.
	overflowing, dropWeight = 0.3, 1.0 / 8

	// The time for an acknowledgment is two round trips and minAllowance. A queue of five lasts some 10 ms.
	minAllowance = 3 * time.Millisecond
	// While the server acknowledges nothing, up to maxBackoff is added. With more, a gateway would lose every free place to
	// another that tries more often.
	maxBackoff = 20 * time.Millisecond
	// unknownRTT stands for the round trip until one is measured.
	unknownRTT = 100 * time.Millisecond

	// reorderTime is how much later than a queued connection another may have been dialed and still be served first.
	reorderTime = 2 * time.Second
)

// A Queue has the clients that wait for a place in a window.
type Queue interface {
	// OnRoom is called, without any lock, when the window of p has room after it was found full.
	OnRoom(p *Pacer)
}

// A Pacer has the window of one server address. It is safe for any goroutine, and the zero value needs only its Queue.
type Pacer struct {
	Queue      Queue
	Handshakes Handshakes

	mu         sync.Mutex
	inFlight   int // connects that are not acknowledged, with or without pacing
	window     window
	givingWay  int           // connections that new ones wait for; see giveWayAfter
	until      time.Time     // the end of the pacing
	hasDemand  bool          // the window was found full since the last OnRoom
	hasScout   bool          // see Watch.scouts
	suspended  bool          // see Suspend
	rtt        time.Duration // 0 until a check has measured it
	fastest    time.Duration // of the responses, which bounds the round trip meanwhile; 0 without any
	dropShare  float64
	overflowAt time.Time // when a connect was last dropped, and too many others for a lossy path

	progressAt   time.Time // of the latest acknowledgment or response
	stalledSince time.Time // when the first connection was dialed that has been dropped since; zero without one
	servedAt     time.Time // of the latest response
	refusedAt    time.Time // of the first refusal since
	servedDial   time.Time // the latest at which a connection was dialed that has had its response

	status Status
}

// A Status is what operators see of a [Pacer].
type Status struct {
	Drops uint64 // connections that the server has dropped, in total
	// Period is the latest in which the server has dropped some connections and taken others. A host
	// that is down takes none.
	Period
}

// Status returns the present status.
func (p *Pacer) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

// ProgressAt returns when the server has last acknowledged a connection, or responded on a new one.
func (p *Pacer) ProgressAt() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.progressAt
}

// IsStalled reports whether the server has dropped every connection for about as long as the kernel takes to repeat one. A
// server that is only busy takes some.
func (p *Pacer) IsStalled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.stalledSince.IsZero() && time.Since(p.stalledSince) >= scoutTime
}

// IsFull reports whether a new connection has to wait. If so, [Queue.OnRoom] follows.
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
	return p.givingWay == 0 && p.inFlight < p.window.size(now, p.rtt, p.dropShare)
}

func (p *Pacer) isPacing(now time.Time) bool {
	if !p.until.IsZero() && !now.Before(p.until) {
		p.until, p.stalledSince = time.Time{}, time.Time{}
	}
	return !p.until.IsZero()
}

// Reserve takes a place in the window unless that is full. [Pacer.Cancel] returns it, and [Pacer.Begin] uses it.
func (p *Pacer) Reserve() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isFull() {
		return false
	}
	p.inFlight++
	return true
}

// Cancel returns a place that tells nothing about the server.
func (p *Pacer) Cancel() {
	p.mu.Lock()
	p.inFlight--
	p.notifyAndUnlock()
}

func (p *Pacer) notifyAndUnlock() {
	hasRoom := p.hasDemand && (p.until.IsZero() || p.hasRoom(time.Now()))
	p.hasDemand = p.hasDemand && !hasRoom
	p.mu.Unlock()
	if hasRoom {
		p.Queue.OnRoom(p)
	}
}

// Suspend ends the pacing until the server takes a connection again. It is for one that refuses connections, or has taken
// none for a whole connect timeout: its clients must fail, or go elsewhere, as quickly as they would without pacing.
func (p *Pacer) Suspend() {
	p.mu.Lock()
	p.suspended, p.until = true, time.Time{}
	p.notifyAndUnlock()
}

// Refused records a response that marks the server down, and suspends the pacing if it has long given no other. Each probe
// then brings it up only until its next refusal, and in that moment a window would let only a few waiting clients try.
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

// Served records that the server has responded on a new connection, which has taken elapsed since the dial. A server that
// accepts in batches shows no other progress for a long time.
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

// IsQueued reports whether a connection that has had no response since it was dialed, age ago, seems to await its turn in
// the listen queue: the server is responding to those that came before it. Its timeout should wait for that.
func (p *Pacer) IsQueued(age time.Duration) bool {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Sub(p.servedAt) < min(age, holdTime) && p.servedDial.Before(now.Add(reorderTime-age))
}

func (p *Pacer) noteProgress(now time.Time) {
	if !p.stalledSince.IsZero() && p.isPacing(now) && p.dropShare > overflowing {
		if now.Sub(p.status.Until) > holdTime {
			p.status.Since = p.stalledSince
		}
		p.status.Until = now
	}
	p.dropShare -= dropWeight * p.dropShare
	p.progressAt, p.stalledSince, p.suspended = now, time.Time{}, false
}

func (p *Pacer) noteAcknowledged(now time.Time, rtt, held time.Duration) {
	p.noteProgress(now)
	if rtt > 0 {
		p.rtt = max(rtt, p.rtt-(p.rtt-rtt)/4)
	}
	p.window.add(now, p.rtt, held)
}

// noteLoss counts a connection that is not acknowledged, and reports whether there are too many for a lossy path.
func (p *Pacer) noteLoss() bool {
	p.dropShare += dropWeight * (1 - p.dropShare)
	return p.dropShare > overflowing
}

// noteDrop records that the connection of w has been dropped, and begins the pacing if necessary.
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
		p.stalledSince = latest(w.began, p.progressAt)
	}
}

// allowance is how long an acknowledgment may take.
func (p *Pacer) allowance(now time.Time) time.Duration {
	d := minAllowance + 2*cmp.Or(p.rtt, p.fastest, unknownRTT)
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
