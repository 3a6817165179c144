package session

import "time"

// This file has the one rule for how long a peer may take to answer a close. Sessions leave that to a [CloseClock].
//
// A close waits only for something that is undelivered. A peer has the close timeout, plus the [Workload] that it may have
// left of what it was sent. That time starts anew while its host is still receiving, while we do not read from it, during
// a long message of its own, and with each reply. Whatever else it sends gains it nothing, unless it is a client whose upload
// is being delivered. A peer that was sent no message has nothing to confirm, so neither the other end nor a shutdown
// waits for its timeout.

const (
	// MaxReadTime is how long a peer may take beyond the close timeout if it is silent, or if nobody waits for its answer.
	MaxReadTime = 30 * time.Second
	// MaxHeldTime is how long pauses and replies may prolong a closing handshake, since a peer can cause both.
	MaxHeldTime = 10 * time.Minute
	// MaxUnderWay is the number of bytes that can be ahead of a peer's answer: what the buffers of two kernels hold.
	// A peer that sends more has not noticed the Close frame, so neither our pauses nor a long message delay its answer.
	MaxUnderWay = 16 << 20

	looksPerCloseTimeout = 5
	// earlyAnswerTime is how long an end with nothing to confirm waits for the answer of the other.
	earlyAnswerTime = 500 * time.Millisecond
)

// A ClosingPeer describes, at one moment, a peer whose Close frame is awaited.
type ClosingPeer struct {
	Side      Side
	Channel   Channel   // nil if no service decodes its messages
	Pair      Pair      // nil if no other end can wait for its answer
	Transport Transport // nil if it has no connection of its own
	Sent      *Output
	Received  Volume

	IsPaused      bool // we do not read from it
	IsIgnored     bool // its messages reach nobody
	IsInMessage   bool // it has sent a part of a message
	IsInFrame     bool // our Close frame waits for the rest of a frame to it
	AwaitsReceipt bool // its bytes have not reached the host behind a tunnel
}

// awaiter returns the service if its other end waits for the peer's answer, and nil otherwise.
func (p *ClosingPeer) awaiter() Pair {
	if p.Pair != nil && p.Pair.IsAwaited(p.Channel) {
		return p.Pair
	}
	return nil
}

// IsAwaited reports whether the other end waits for the peer's answer.
func (p *ClosingPeer) IsAwaited() bool { return p.awaiter() != nil }

// mostReplies returns the number of messages that the peer was sent. A byte stream may have had many in one write.
func (p *ClosingPeer) mostReplies() uint64 {
	const minRequestBytes = 16
	sent := p.Sent.Volume()
	if p.isBytes() {
		return max(sent.Messages, sent.Bytes/minRequestBytes)
	}
	return sent.Messages
}

func (p *ClosingPeer) isBytes() bool { return p.Channel != nil && p.Channel.Kind() == KindBytes }

func (p *ClosingPeer) isPaused() bool {
	throttle, _ := p.Transport.(*Throttle)
	return p.IsPaused || throttle != nil && throttle.waiting
}

// A CloseClock limits the wait for a peer's Close frame. Its owner calls Look after each [CloseClock.Interval].
// The zero value starts at the first look. Times are in ticks.
type CloseClock struct {
	began    uint32
	held     uint32 // until when the time was not the peer's
	advanced uint32 // that, or when it was last seen working
	heard    uint32

	workload     Workload // at the start
	first, last  Volume   // what the peer had sent at the start, and at the last look
	interval     time.Duration
	side         Side
	isSet        bool
	wasAwaited   bool
	wasPaused    bool // at the last look, or since
	wasReceiving bool // at the last look
	hasReported  bool // since the last look
}

// Start sets the clock to zero.
func (c *CloseClock) Start(w *Worker, p *ClosingPeer) {
	now := w.Ticks()
	*c = CloseClock{
		began: now, held: now, advanced: now, heard: now, workload: p.Sent.Workload(w, p.Side), first: p.Received, last: p.Received,
		side: p.Side, isSet: true, wasAwaited: c.wasAwaited || p.IsAwaited(), interval: w.CloseTimeout / looksPerCloseTimeout,
	}
	if c.wasAwaited && p.Sent.IsEmpty() {
		c.interval = min(c.interval, earlyAnswerTime)
	}
}

// Interval returns the time from Start or Look to the next look.
func (c *CloseClock) Interval() time.Duration { return c.interval }

// WorkloadAtStart starts a clock that an upgrade has brought.
func (c *CloseClock) WorkloadAtStart(w *Worker, p *ClosingPeer) Workload {
	if !c.isSet {
		c.Start(w, p)
	}
	return c.workload
}

// Heard notes input that [ClosingPeer].Received may not show, such as a control frame.
func (c *CloseClock) Heard(w *Worker) { c.heard = w.Ticks() }

// Paused notes a pause that may be over by the next look.
func (c *CloseClock) Paused() { c.wasPaused = true }

// Reported notes a sign of life from a gateway, which has a clock of its own for the peer behind it.
func (c *CloseClock) Reported() { c.hasReported = true }

// Look reports whether the peer's time is up. Until then it keeps the end that waits for the peer's answer informed.
func (c *CloseClock) Look(w *Worker, p *ClosingPeer) (hasExpired bool) {
	if !c.isSet || c.side != p.Side {
		c.Start(w, p)
	}
	now, awaiter := w.Ticks(), p.awaiter()
	c.note(now, p)
	if c.hasExpired(w, p, awaiter != nil) {
		return true
	}
	switch {
	case awaiter == nil:
	case c.advanced != now && p.Sent.IsEmpty() && !p.IsInMessage:
		awaiter.AnswerFor(p.Channel)
	default:
		awaiter.StillClosing(p.Channel)
	}
	return false
}

// note records what has happened since the last look.
func (c *CloseClock) note(now uint32, p *ClosingPeer) {
	if c.isHeld(now, p) {
		c.held, c.advanced = now, now
	}
	if c.isWorking(p) {
		c.advanced = now
	}
	if p.Received != c.last {
		c.heard = now
	}
	c.last, c.hasReported = p.Received, false
}

// isHeld reports whether the time since the last look was not the peer's: its host had yet to receive something, which the
// send timeout bounds, or we did not read from it.
func (c *CloseClock) isHeld(now uint32, p *ClosingPeer) bool {
	wasPaused, wasReceiving := c.wasPaused, c.wasReceiving
	c.wasPaused, c.wasReceiving = p.isPaused(), p.AwaitsReceipt || p.Transport != nil && !p.Sent.IsEmpty() && p.Transport.Sending()
	if c.wasReceiving { // it is behind, however long ago the bytes were sent
		c.workload.Reading = max(c.workload.Reading, min(p.Side.WorkloadOf(p.Sent.Volume()).Reading, MaxReadTime))
	}
	pausesCount := DurationOf(now-c.began) < MaxHeldTime && c.bytesSinceStart(p) <= MaxUnderWay
	return c.wasReceiving || wasReceiving || (c.wasPaused || wasPaused) && pausesCount
}

// bytesSinceStart returns how much the peer has sent. A count that includes a part of a message can shrink.
func (c *CloseClock) bytesSinceStart(p *ClosingPeer) uint64 {
	return p.Received.Bytes - min(c.first.Bytes, p.Received.Bytes)
}

// isWorking reports whether the peer's answer is getting nearer. It is if the peer has sent more of one long message, or a
// reply: any message, until it has sent as many since the start as it was ever sent. What it sent earlier may have been
// anything.
func (c *CloseClock) isWorking(p *ClosingPeer) bool {
	switch {
	case c.hasReported:
		return true
	case p.Received.Messages != c.last.Messages:
		return p.Received.Messages-c.first.Messages <= p.mostReplies()
	}
	return p.IsInMessage && p.Received.Bytes != c.last.Bytes && c.bytesSinceStart(p) <= MaxUnderWay
}

func (c *CloseClock) hasExpired(w *Worker, p *ClosingPeer, isAwaited bool) bool {
	now := w.Ticks()
	beyondTimeout := func(since uint32) time.Duration { return DurationOf(now-since) - w.CloseTimeout + Tick } // the clock is coarse
	isSilent := beyondTimeout(c.heard) >= 0
	switch {
	case beyondTimeout(c.advanced) >= c.extraTime(p, isAwaited, isSilent):
		return true
	case !isAwaited || DurationOf(now-c.began) >= MaxHeldTime:
		return beyondTimeout(c.held) >= MaxReadTime
	}
	return isSilent && beyondTimeout(c.advanced) >= MaxReadTime
}

// extraTime returns how long the peer may take beyond the close timeout without being seen working.
func (c *CloseClock) extraTime(p *ClosingPeer, isAwaited, isSilent bool) time.Duration {
	switch {
	case p.IsInFrame:
		return MaxReadTime
	case isAwaited && p.Side == BackendSide && p.isBytes(): // its client has been confirmed, so nobody would learn of a cut
		return max(c.workload.Total(), min(p.Side.WorkloadOf(Volume{Messages: p.mostReplies()}).Handling, MaxReadTime))
	case isAwaited:
	case !isSilent && !p.IsIgnored: // its answer may be behind an upload
		return c.workload.Total() + byteTime(c.bytesSinceStart(p))
	case !isSilent:
	case c.wasAwaited: // the other end has given up, and a direct connection would be closed
		return 0
	case p.Side == ClientSide: // it needs no connection to handle what it has read
		return c.workload.Reading
	}
	return c.workload.Total()
}

// MaxDiscarded is the number of bytes that a peer may send once nobody wants them: what was under way.
const MaxDiscarded = 4 << 20

// MinBacklogRead is the size of a read from which more small messages are likely to wait behind it.
const MinBacklogRead = 1 << 10
