package pacing

import "time"

const (
	// slowPoll is the least time between two checks of a connection while nothing is paced.
	slowPoll = 100 * time.Millisecond
	// fastPoll is that for one which is about to be acknowledged.
	fastPoll = time.Millisecond
	// A SYN is overdue this long after its allowance, if the round trip is known. Several of these begin the pacing before
	// the kernel repeats them, which it would do all at once: the server's kernel would then acknowledge them all, and
	// drop what follows, which is far harder to recover from.
	overdueAfter = 200 * time.Millisecond
	// maxRepeats is how often the first bytes of one client are sent again. A path may pass handshakes and no data.
	maxRepeats = 3
	// lastTry is the rest of a client's connect timeout within which its dial is not given up any more. So a host that
	// takes no connections ends in an ordinary timeout, and a round trip that has grown is measured.
	lastTry = 500 * time.Millisecond

	// Bytes that cannot be repeated depend on the kernel, which needs a free place in the queue just when it resends them.
	// After giveWayAfter they take a second place of the window, so that new connections do not keep that queue full. After
	// maxHold they give up both: the host may be gone, which only a new dial finds out.
	giveWayAfter = 600 * time.Millisecond
	maxHold      = 5 * time.Second
)

// A DroppedError ends a connection that the server has not taken. It is no failure: the client should wait for its turn.
type DroppedError struct {
	Dialed       time.Time
	WasConnected bool // its first bytes were dropped
}

func (*DroppedError) Error() string { return "the server's listen queue has dropped the connection" }

// A Ticket is the place of one dial in a window. The zero value is for a dial that is not paced.
type Ticket struct {
	pacer *Pacer
	// Waited is the part of the connect timeout that the client has used up: the time for which it has waited while the
	// server has taken no connection from anyone.
	Waited time.Duration
	// Repeats is how often the client has had a [DroppedError] with WasConnected.
	Repeats int
}

// Begin returns the ticket for a dial, and takes a place for it unless that is reserved. The client has been waiting for
// one since the given time, which may be zero.
func (p *Pacer) Begin(isReserved bool, since time.Time) Ticket {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !isReserved {
		p.inFlight++
	}
	if since.IsZero() || p.stalledSince.IsZero() {
		return Ticket{pacer: p}
	}
	return Ticket{pacer: p, Waited: time.Since(latest(since, p.stalledSince))}
}

// Within returns t for a dial with that connect timeout, of which it leaves enough for a last try.
func (t Ticket) Within(timeout time.Duration) Ticket {
	t.Waited = max(min(t.Waited, timeout-lastTry), 0)
	return t
}

// Cancel returns the place of a ticket that is not watched.
func (t Ticket) Cancel() {
	if t.pacer != nil {
		t.pacer.Cancel()
	}
}

// IsQueued is [Pacer.IsQueued].
func (t Ticket) IsQueued(age time.Duration) bool { return t.pacer != nil && t.pacer.IsQueued(age) }

// A Watch follows one dial until the server has taken or dropped it. It belongs to one goroutine.
type Watch struct {
	pacer    *Pacer // nil once the place is returned
	began    time.Time
	deadline time.Time // of the connect; zero for none
	resentAt time.Time // when a check first saw that the kernel has repeated what is unacknowledged now
	isPaced  bool      // it began while the server was being paced
	isStuck  bool      // it is counted as dropped, but has to wait for the kernel

	mayRepeat, isOverdue, wasConnected, hasTwoPlaces bool
}

// Watch begins to follow the dial of t, which has that connect timeout, or 0.
func (t Ticket) Watch(timeout time.Duration) Watch {
	if t.pacer == nil {
		return Watch{}
	}
	w := Watch{pacer: t.pacer, began: time.Now(), mayRepeat: t.Repeats < maxRepeats}
	if timeout > 0 {
		w.deadline = w.began.Add(timeout - t.Waited)
	}
	t.pacer.mu.Lock()
	defer t.pacer.mu.Unlock()
	w.isPaced = t.pacer.isPacing(w.began)
	return w
}

// IsActive reports whether the dial still has its place, and needs another Check.
func (w *Watch) IsActive() bool { return w.pacer != nil }

// IsPaced reports whether others may be waiting for its place, so that it should be checked as soon as it is connected.
func (w *Watch) IsPaced() bool { return w.isPaced }

// Age returns the time since the dial.
func (w *Watch) Age() time.Duration { return time.Since(w.began) }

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
	Acknowledged bool          // so are the first bytes, or there will be none
	Resent       bool          // the kernel has repeated what is unacknowledged
	RTT          time.Duration // 0 if unknown
	// Repeatable says that the first bytes may be sent again on another connection.
	Repeatable bool
}

// Check takes the present state of the connection. With a [*DroppedError], the caller must reset the connection. Otherwise,
// as long as w is active, it must check again after next.
//
// A timer alone never gives a connection up: the state is the kernel's, however late the check is. Bytes that were sent
// are given up only after the kernel has repeated them, since a server may delay its first acknowledgment, but not its
// second. Those that are not repeatable wait for the kernel, and keep their place meanwhile.
func (w *Watch) Check(s State) (next time.Duration, err error) {
	p, now := w.pacer, time.Now()
	p.mu.Lock()
	if s.Acknowledged {
		if s.RTT == 0 && w.isPaced {
			s.RTT = now.Sub(w.began)
		}
		p.noteAcknowledged(now, s.RTT)
		w.endAndUnlock()
		return 0, nil
	}
	next, isDropped := w.judge(s, now)
	if isDropped && !w.isStuck {
		p.noteDrop(now, w.began)
		w.isStuck = true
	}
	switch age := now.Sub(w.began); {
	case isDropped && (s.Connected && s.Repeatable && w.mayRepeat || !s.Connected && !w.isLastTry(now)):
		w.endAndUnlock()
		return 0, &DroppedError{w.began, s.Connected}
	case s.Connected && age >= maxHold:
		w.endAndUnlock()
		return 0, nil
	case s.Connected && isDropped && age >= giveWayAfter && !w.hasTwoPlaces:
		w.hasTwoPlaces = true
		p.inFlight++
	}
	p.mu.Unlock()
	return next, nil
}

// isLastTry reports whether the client has almost used up its connect timeout. Held lock: pacer.mu.
func (w *Watch) isLastTry(now time.Time) bool {
	return !w.deadline.IsZero() && w.deadline.Sub(now) <= lastTry && !w.pacer.progressAt.After(w.began)
}

// judge reports whether the server has dropped an unacknowledged connection, and when to look again. Held lock: pacer.mu.
func (w *Watch) judge(s State, now time.Time) (next time.Duration, isDropped bool) {
	p, age := w.pacer, now.Sub(w.began)
	allowance, isPacing := p.allowance(now), p.isPacing(now)
	if s.Connected != w.wasConnected {
		w.wasConnected, w.resentAt, w.isStuck = s.Connected, time.Time{}, false
	}
	if s.Resent && w.resentAt.IsZero() {
		w.resentAt = now
	}
	switch {
	case p.suspended:
		return max(slowPoll, age/8), false
	case !isPacing && !s.Connected && !w.isOverdue && p.rtt+p.fastest > 0 && age >= allowance+overdueAfter:
		w.isOverdue = true
		return slowPoll, p.noteLoss()
	case !isPacing && w.resentAt.IsZero():
		return slowPoll, false
	case !s.Connected && isPacing:
		return waitFor(allowance, age)
	case !w.resentAt.IsZero():
		return waitFor(allowance, now.Sub(w.resentAt))
	}
	return min(max(fastPoll, age/4), maxBackoff), false
}

func waitFor(allowance, elapsed time.Duration) (next time.Duration, hasPassed bool) {
	if elapsed < allowance {
		return allowance - elapsed, false
	}
	return maxBackoff, true
}

// Rejected is Check for a server that has reported a full queue at once, as on a Unix socket. The place stays taken for a
// moment, or the next client would try at once. It returns nil if the client has used up its connect timeout.
func (w *Watch) Rejected() error {
	p, now := w.pacer, time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rtt == 0 {
		p.rtt = time.Microsecond
	}
	p.noteDrop(now, w.began)
	time.AfterFunc(p.allowance(now), p.Cancel)
	isLastTry := w.isLastTry(now)
	if w.pacer = nil; isLastTry {
		return nil
	}
	return &DroppedError{Dialed: w.began}
}

// Cancel ends the watch of a connection that has ended for another reason.
func (w *Watch) Cancel() {
	if w.pacer != nil {
		w.pacer.mu.Lock()
		w.endAndUnlock()
	}
}

func (w *Watch) endAndUnlock() {
	p := w.pacer
	if w.pacer = nil; w.hasTwoPlaces {
		p.inFlight--
	}
	p.releaseAndUnlock()
}
