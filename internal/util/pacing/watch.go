package pacing

import (
	"cmp"
	"time"
)

const (
	// slowPoll is the least time between two checks of a connection while nothing is paced.
	slowPoll = 100 * time.Millisecond
	// fastPoll is the least time between checks during pacing, for a connection whose first bytes await their ACK.
	fastPoll = 5 * time.Millisecond
	// dataMargin is added to the allowance of bytes that are to be sent again. If their acknowledgment is only late, the
	// server gets them twice. The kernel's next retransmission is 400 ms away.
	dataMargin = 300 * time.Millisecond
	// A SYN is overdue this long after its allowance, if the round trip is known. Several of these begin the pacing before
	// the kernel repeats them, which it would do all at once: the server's kernel would then acknowledge them all, and
	// drop what follows, which is far harder to recover from.
	overdueAfter = 200 * time.Millisecond
	// rttProbeTime is how long a connect is kept open to measure the round trip. It ends just before the kernel would repeat
	// the SYN.
	rttProbeTime = 900 * time.Millisecond
	// maxRepeats is how often the first bytes of one client are sent again. A path may pass handshakes and no data.
	maxRepeats = 3
	// A dial is no longer aborted once only lastTry remains of its connect timeout. So a host that takes no connections causes
	// an ordinary timeout.
	lastTry = 500 * time.Millisecond

	// Bytes that cannot be repeated depend on the kernel, which needs a free place in the queue just when it resends them.
	// From blockAfter on, new connections wait for them, and so do not keep that queue full. That ends after
	// maxHold: the host may be gone, which only a new dial finds out.
	//
	// Such bytes count as dropped only if the queue drops connects too. Otherwise the path may be losing its large packets
	// (an MTU black hole), and holding other clients back would help nobody.
	blockAfter = 600 * time.Millisecond
	maxHold    = 5 * time.Second
)

// A DroppedError ends a connection that the server has not taken. It is no failure: the client should wait for its turn.
type DroppedError struct {
	Dialed       time.Time
	WasConnected bool // its first bytes were dropped
}

func (*DroppedError) Error() string { return "the server's listen queue has dropped the connection" }

// A Ticket is the place of one dial in a window. The zero value is for a dial that is not paced.
type Ticket struct {
	pacer    *Pacer
	taken    time.Time // when the place was reserved
	observed *Pacer    // set instead of pacer for a dial that takes no place
	// Waited is the part of the connect timeout that the client has used up: the time for which it has waited while the
	// server has taken no connection from anyone.
	Waited time.Duration
	// Repeats is how often the client has had a [DroppedError] with WasConnected.
	Repeats int
}

// Begin returns the ticket for a dial. reserved is when [Pacer.Reserve] took its place; if it is zero, Begin takes one
// now. since is when the client began to wait, or zero.
func (p *Pacer) Begin(reserved, since time.Time) Ticket {
	p.mu.Lock()
	defer p.mu.Unlock()
	if reserved.IsZero() {
		p.inFlight++
	}
	if since.IsZero() || p.stalledSince.IsZero() {
		return Ticket{pacer: p, taken: reserved}
	}
	return Ticket{pacer: p, taken: reserved, Waited: time.Since(latest(since, p.stalledSince))}
}

// Within returns t with Waited capped, so that enough of the connect timeout remains for one more try.
func (t Ticket) Within(timeout time.Duration) Ticket {
	t.Waited = max(min(t.Waited, timeout-lastTry), 0)
	return t
}

// Cancel frees the place of a ticket on which Watch was never called.
func (t Ticket) Cancel() {
	if t.pacer != nil {
		t.pacer.Cancel()
	}
}

// IsQueued calls [Pacer.IsQueued] on the ticket's pacer, and reports false if it has none.
func (t Ticket) IsQueued(age time.Duration) bool {
	p := cmp.Or(t.pacer, t.observed)
	return p != nil && p.IsQueued(age)
}

// Observe returns the ticket for a dial that is not paced, but waits in the same listen queue.
func (p *Pacer) Observe() Ticket { return Ticket{observed: p} }

// A Watch follows one dial until the server has taken or dropped it. It belongs to one goroutine.
type Watch struct {
	pacer    *Pacer        // nil once it has ended
	taken    time.Time     // when its place in the window was taken
	held     time.Duration // how long it held that place; set once it is connected
	began    time.Time
	deadline time.Time // the end of the connect timeout; zero for none
	resentAt time.Time // when a check first saw that the kernel has repeated the SYN
	isPaced  bool      // it began while the server was being paced
	isStuck  bool      // it is counted as dropped, but has to wait for the kernel

	mayRepeat, isOverdue, wasConnected, isBlocker, isRTTProbe bool
}

// Watch begins to follow the dial of t, which has that connect timeout, or 0.
func (t Ticket) Watch(timeout time.Duration) Watch {
	if t.pacer == nil {
		return Watch{}
	}
	w := Watch{pacer: t.pacer, began: time.Now(), mayRepeat: t.Repeats < maxRepeats}
	w.taken = t.taken
	if w.taken.IsZero() {
		w.taken = w.began
	}
	if timeout > 0 {
		w.deadline = w.began.Add(timeout - t.Waited)
	}
	t.pacer.mu.Lock()
	defer t.pacer.mu.Unlock()
	w.isPaced = t.pacer.isPacing(w.began)
	return w
}

// IsActive reports whether the dial needs another Check.
func (w *Watch) IsActive() bool { return w.pacer != nil }

// IsPaced reports whether others may be waiting for its place, so that it should be checked as soon as it is connected.
func (w *Watch) IsPaced() bool { return w.isPaced }

// Age returns the time since the dial.
func (w *Watch) Age() time.Duration { return time.Since(w.began) }

// MayRepeat reports whether the dial is given up if its first bytes are dropped and repeatable.
func (w *Watch) MayRepeat() bool { return w.mayRepeat }

// FirstCheck returns the time until the first Check.
func (w *Watch) FirstCheck() time.Duration {
	if !w.isPaced {
		return slowPoll
	}
	w.pacer.mu.Lock()
	defer w.pacer.mu.Unlock()
	return w.pacer.allowance(w.began)
}

// A State is what the kernel and the owner of a connection know about it.
type State struct {
	Connected    bool          // the SYN is acknowledged, which a full queue does not rule out
	Acknowledged bool          // the first bytes are acknowledged too, or none will be sent
	Resent       bool          // the kernel has repeated what is unacknowledged
	SinceSent    time.Duration // the time since the kernel last sent bytes
	RTT          time.Duration // 0 if unknown
	// Repeatable says that the first bytes may be sent again on another connection.
	Repeatable bool
}

// Check takes the present state of the connection. With a [*DroppedError], the caller must reset the connection. Otherwise,
// as long as w is active, it must check again after next.
//
// A timer alone never gives a connection up: the state is the kernel's, however late the check is. Bytes that were sent
// are given up only after the kernel has repeated them, since a server may delay its first acknowledgment, but not its
// second. Those that are not repeatable wait for the kernel.
func (w *Watch) Check(s State) (next time.Duration, err error) {
	p, now := w.pacer, time.Now()
	p.mu.Lock()
	defer p.notifyAndUnlock()
	isConnected := s.Connected || s.Acknowledged
	if isConnected && !w.wasConnected {
		w.noteConnected(s, now)
	}
	if s.Acknowledged {
		if s.RTT == 0 && w.isPaced {
			s.RTT = now.Sub(w.began)
		}
		p.noteAcknowledged(now, s.RTT, w.held)
		w.end()
		return 0, nil
	}
	next, isDropped := w.judge(s, now)
	if isDropped && !w.isStuck {
		p.noteDrop(now, w)
		w.isStuck = true
	}
	if isDropped && !s.Connected {
		isKept := w.keepAsRTTProbe(now)
		if isKept {
			return next, nil
		}
	}
	canResend := s.Connected && s.Repeatable && w.mayRepeat
	canRedial := !s.Connected && !w.isLastTry(now)
	switch age := now.Sub(w.began); {
	case isDropped && canResend, isDropped && canRedial:
		w.end()
		return 0, &DroppedError{w.began, s.Connected}
	case s.Connected && age >= maxHold:
		w.end()
	case s.Connected && w.isStuck && age >= blockAfter && !w.isBlocker:
		w.isBlocker = true
		p.blockers++
	}
	return next, nil
}

// CheckResent is for a connection that the kernel has established with a repeated SYN, and that has sent nothing yet. With a
// [*DroppedError], the caller must reset it.
//
// During pacing, a Check in time would have given it up. The kernel repeats the SYNs of a burst at once, so one free place
// in the queue gets them all acknowledged, and most exist on our side only. Their first bytes would then be dropped or reset.
func (w *Watch) CheckResent() error {
	p, now := w.pacer, time.Now()
	p.mu.Lock()
	defer p.notifyAndUnlock()
	if p.suspended || !p.isPacing(now) || p.allowance(now) >= rttProbeTime || w.isLastTry(now) {
		return nil
	}
	if !w.isStuck {
		p.noteDrop(now, w)
	}
	w.end()
	return &DroppedError{Dialed: w.began}
}

// noteConnected returns the place in the window. Held lock: pacer.mu.
func (w *Watch) noteConnected(s State, now time.Time) {
	w.wasConnected, w.isStuck, w.held = true, false, now.Sub(w.taken)
	if !w.isPaced { // it was not checked at once
		w.held = s.RTT
	}
	w.leaveWindow()
}

// leaveWindow frees the place of w in the window, or ends its role as the RTT probe. Held lock: pacer.mu.
func (w *Watch) leaveWindow() {
	if w.isRTTProbe {
		w.isRTTProbe, w.pacer.hasRTTProbe = false, false
	} else {
		w.pacer.inFlight--
	}
}

// keepAsRTTProbe reports whether a connect that seems dropped should stay open, outside the window. While the server
// acknowledges nothing, one connect at a time does. Otherwise, if the round trip has grown, every connect would be aborted
// before its ACK. Held lock: pacer.mu.
func (w *Watch) keepAsRTTProbe(now time.Time) bool {
	p := w.pacer
	isStalled := p.progressAt.Before(w.began) && now.Sub(w.began) < rttProbeTime
	if isStalled && !p.hasRTTProbe && p.hasDemand && now.Sub(p.stalledSince) >= slowPoll {
		w.isRTTProbe, p.hasRTTProbe = true, true
		p.inFlight--
	}
	return isStalled && w.isRTTProbe
}

// isLastTry reports whether the client has almost used up its connect timeout. Held lock: pacer.mu.
func (w *Watch) isLastTry(now time.Time) bool {
	return !w.deadline.IsZero() && w.deadline.Sub(now) <= lastTry && !w.pacer.progressAt.After(w.began)
}

// judge reports whether the server has dropped an unacknowledged connection, and when to look again. Held lock: pacer.mu.
func (w *Watch) judge(s State, now time.Time) (next time.Duration, isDropped bool) {
	p, age := w.pacer, now.Sub(w.began)
	allowance, isPacing := p.allowance(now), p.isPacing(now)
	if !s.Connected && s.Resent && w.resentAt.IsZero() {
		w.resentAt = now
	}
	switch {
	case p.suspended:
		return max(slowPoll, age/8), false
	case s.Connected && s.Resent && s.Repeatable && w.mayRepeat:
		return waitFor(allowance+dataMargin, s.SinceSent)
	case s.Connected && s.Resent && p.overflowAt.After(w.began):
		return waitFor(allowance, s.SinceSent)
	case s.Connected && isPacing:
		return min(max(fastPoll, age/2), slowPoll), false
	case s.Connected:
	case isPacing:
		return waitFor(allowance, age)
	case !w.resentAt.IsZero():
		return waitFor(allowance, now.Sub(w.resentAt))
	case !w.isOverdue && p.rtt+p.fastest > 0 && age >= allowance+overdueAfter:
		w.isOverdue = true
		return slowPoll, p.noteLoss()
	}
	return slowPoll, false
}

func waitFor(allowance, elapsed time.Duration) (next time.Duration, hasPassed bool) {
	if elapsed < allowance {
		return allowance - elapsed, false
	}
	return maxBackoff, true
}

// Rejected records a connect that failed at once because the listen queue is full, as on a Unix socket. The place stays
// taken for a moment, to delay the next client. It returns a [*DroppedError], or nil if the client has used up its connect
// timeout.
func (w *Watch) Rejected() error {
	p, now := w.pacer, time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rtt == 0 {
		p.rtt = time.Microsecond
	}
	p.noteDrop(now, w)
	time.AfterFunc(p.allowance(now), p.Cancel)
	isLastTry := w.isLastTry(now)
	w.pacer = nil
	if isLastTry {
		return nil
	}
	return &DroppedError{Dialed: w.began}
}

// Cancel ends the watch of a connection that has ended for another reason.
func (w *Watch) Cancel() {
	if p := w.pacer; p != nil {
		p.mu.Lock()
		w.end()
		p.notifyAndUnlock()
	}
}

// end returns what w still holds. Held lock: pacer.mu.
func (w *Watch) end() {
	if !w.wasConnected {
		w.leaveWindow()
	}
	if w.isBlocker {
		w.pacer.blockers--
	}
	w.pacer = nil
}
