package session

import "time"

// This file decides how long a peer may take to answer a close. Every kind of session uses a [CloseClock] for that.
//
// A peer gets the close timeout, plus the estimated time to process what it was sent (its [Workload]). The timeout
// restarts while the peer's host is still receiving data, while the gateway does not read from the peer, while the peer
// sends one long message, and with each reply. Other input does not extend the timeout, unless the peer is a client
// whose upload is being delivered.
//
// A peer that was sent no message has no delivery to confirm, so neither the other end nor a shutdown waits for its
// timeout.

const (
	// MaxReadTime caps the extra wait for a peer's Close frame after the close timeout, if the peer is silent or the
	// other side no longer awaits it.
	MaxReadTime = 30 * time.Second
	// MaxHeldTime caps how long backpressure and a peer's replies may extend the close timeout. Without it, a peer
	// could delay the close forever.
	MaxHeldTime = 10 * time.Minute
	// MaxBytesInFlight is the most data that can precede a peer's Close frame: the socket buffers of both hosts. A peer
	// that sends more has ignored our Close frame, so neither backpressure nor a long message extends its timeout.
	MaxBytesInFlight = 16 << 20

	checksPerCloseTimeout = 5
	// earlyAnswerTime is the longest interval between checks of a closing peer that was sent no message. Such a peer
	// has no delivery to confirm, so the gateway soon answers the close in its place.
	earlyAnswerTime = 500 * time.Millisecond
)

// A ClosingPeer describes, at one moment, a peer whose Close frame is awaited.
type ClosingPeer struct {
	Side      Side
	Channel   Channel   // Channel is nil if no service decodes the peer's messages.
	Pair      Pair      // Pair is nil if the peer is not one side of a proxied session.
	Transport Transport // Transport is nil if the peer has no connection of its own.
	Sent      *Output
	Received  Volume

	IsPaused      bool // The gateway has stopped reading from the peer.
	IsIgnored     bool // The peer's messages are being discarded.
	IsInMessage   bool // The peer is in the middle of sending a message.
	IsInFrame     bool // Our Close frame is waiting for the end of an outgoing data frame.
	AwaitsReceipt bool // Bytes sent through a tunnel have not reached the peer's host yet.
}

// awaiter returns the peer's [Pair] if the other side of the proxied session is waiting for the peer's Close frame, and
// nil otherwise.
func (p *ClosingPeer) awaiter() Pair {
	if p.Pair != nil && p.Pair.IsAwaited(p.Channel) {
		return p.Pair
	}
	return nil
}

// IsAwaited reports whether the other side of the proxied session is waiting for this peer to answer a close.
func (p *ClosingPeer) IsAwaited() bool { return p.awaiter() != nil }

// maxReplies returns how many replies the peer can owe: one for each message that it was sent. For a byte stream this
// is estimated from the bytes, because one write may hold many requests.
func (p *ClosingPeer) maxReplies() uint64 {
	const minRequestBytes = 16
	sent := p.Sent.Volume()
	if p.isBytes() {
		return max(sent.Messages, sent.Bytes/minRequestBytes)
	}
	return sent.Messages
}

func (p *ClosingPeer) isBytes() bool { return p.Channel != nil && p.Channel.Kind() == KindBytes }

// isReceiving reports whether messages are still in flight to the peer's host.
func (p *ClosingPeer) isReceiving() bool {
	if p.AwaitsReceipt {
		return true
	}
	return p.Transport != nil && !p.Sent.IsEmpty() && p.Transport.Sending()
}

func (p *ClosingPeer) isPaused() bool {
	throttle, _ := p.Transport.(*Throttle)
	isThrottled := throttle != nil && throttle.waiting
	return p.IsPaused || isThrottled
}

// A CloseClock is the timeout for a peer's Close frame, which is extended while the peer makes progress. The session
// must call Check after each [CloseClock.Interval]. The zero value starts at the first call of Check. Times are
// measured in [Worker.Ticks].
type CloseClock struct {
	began    uint32
	held     uint32 // held is the last time that the network or backpressure delayed the peer; see isHeld.
	advanced uint32 // advanced is when the peer was last delayed or last made progress.
	heard    uint32

	workload     Workload // workload is what the peer had left to process when the clock started.
	first, last  Volume   // first and last count the peer's input at the start and at the last check.
	interval     time.Duration
	side         Side
	isSet        bool
	wasAwaited   bool
	wasPaused    bool // Reading from the peer was paused at or since the last check.
	wasReceiving bool // Data was still in flight to the peer at the last check.
	hasReported  bool // Since the last check, the peer (another gateway) has reported that it is still closing.
}

// Start begins the wait for the Close frame of p, or restarts it.
func (c *CloseClock) Start(w *Worker, p *ClosingPeer) {
	now := w.Ticks()
	*c = CloseClock{
		began: now, held: now, advanced: now, heard: now, workload: p.Sent.Workload(w, p.Side), first: p.Received, last: p.Received,
		side: p.Side, isSet: true, wasAwaited: c.wasAwaited || p.IsAwaited(), interval: w.CloseTimeout / checksPerCloseTimeout,
	}
	if c.wasAwaited && p.Sent.IsEmpty() {
		c.interval = min(c.interval, earlyAnswerTime)
		if awaiter := p.awaiter(); awaiter != nil && p.IsInMessage { // Another gateway would answer before our first check.
			awaiter.StillClosing(p.Channel)
		}
	}
}

// Interval returns how long to wait before the next call of Check.
func (c *CloseClock) Interval() time.Duration { return c.interval }

// WorkloadAtStart returns the estimated time that the peer needed to process its outstanding messages when the close
// began. It starts the clock if necessary, as after a binary upgrade.
func (c *CloseClock) WorkloadAtStart(w *Worker, p *ClosingPeer) Workload {
	if !c.isSet {
		c.Start(w, p)
	}
	return c.workload
}

// Heard records input that [ClosingPeer].Received may not show, such as a control frame.
func (c *CloseClock) Heard(w *Worker) { c.heard = w.Ticks() }

// Paused records that reading from the peer was paused, since the pause may be over by the next check.
func (c *CloseClock) Paused() { c.wasPaused = true }

// NoteGatewayProgress records that the peer, another gateway, is still waiting for its own peer. That counts as
// progress, because the other gateway enforces a timeout itself.
func (c *CloseClock) NoteGatewayProgress() { c.hasReported = true }

// Check reports whether the wait for the Close frame of p has timed out. If it has not, and the other side of the
// proxied session is waiting for p, Check tells that side to keep waiting. If p was never sent a message, Check answers
// that side's close on behalf of p instead.
func (c *CloseClock) Check(w *Worker, p *ClosingPeer) (hasExpired bool) {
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
		awaiter.AnswerCloseFor(p.Channel)
	default:
		awaiter.StillClosing(p.Channel)
	}
	return false
}

// note records the peer's activity since the last check.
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

// isHeld reports whether the peer was delayed through no fault of its own since the last check: data was still in
// flight to it, which the send timeout bounds, or the gateway did not read from it.
func (c *CloseClock) isHeld(now uint32, p *ClosingPeer) bool {
	wasPaused, wasReceiving := c.wasPaused, c.wasReceiving
	c.wasPaused, c.wasReceiving = p.isPaused(), p.isReceiving()
	if c.wasReceiving { // Allow time to read the data in flight, however long ago it was sent.
		c.workload.Reading = max(c.workload.Reading, min(p.Side.EstimateProcessingTime(p.Sent.Volume()).Reading, MaxReadTime))
	}
	hasPaused := c.wasPaused || wasPaused
	isHeldByPause := hasPaused && c.countsPauses(now, p)
	return c.wasReceiving || wasReceiving || isHeldByPause
}

// countsPauses reports whether backpressure on the peer may still delay the close.
func (c *CloseClock) countsPauses(now uint32, p *ClosingPeer) bool {
	return DurationOf(now-c.began) < MaxHeldTime && c.bytesSinceStart(p) <= MaxBytesInFlight
}

// bytesSinceStart returns how many bytes the peer has sent since the close began. The underlying counter can decrease
// if it included a partial message.
func (c *CloseClock) bytesSinceStart(p *ClosingPeer) uint64 {
	return p.Received.Bytes - min(c.first.Bytes, p.Received.Bytes)
}

// isWorking reports whether the peer has made progress towards its Close frame, by sending more of one long message or
// a reply. Any message since the start of the clock counts as a reply, up to the number of messages that the peer was
// ever sent.
func (c *CloseClock) isWorking(p *ClosingPeer) bool {
	switch {
	case c.hasReported:
		return true
	case p.Received.Messages != c.last.Messages:
		return p.Received.Messages-c.first.Messages <= p.maxReplies()
	}
	return p.IsInMessage && p.Received.Bytes != c.last.Bytes && c.bytesSinceStart(p) <= MaxBytesInFlight
}

func (c *CloseClock) hasExpired(w *Worker, p *ClosingPeer, isAwaited bool) bool {
	now := w.Ticks()
	// Adding a Tick allows for the coarse clock.
	beyondTimeout := func(since uint32) time.Duration { return DurationOf(now-since) - w.CloseTimeout + Tick }
	isSilent := beyondTimeout(c.heard) >= 0
	switch {
	case beyondTimeout(c.advanced) >= c.extraTime(p, isAwaited, isSilent):
		return true
	case !isAwaited || DurationOf(now-c.began) >= MaxHeldTime:
		return beyondTimeout(c.held) >= MaxReadTime
	}
	return isSilent && beyondTimeout(c.advanced) >= MaxReadTime
}

// extraTime returns how long to wait for the peer's Close frame beyond the close timeout while the peer shows no
// progress.
func (c *CloseClock) extraTime(p *ClosingPeer, isAwaited, isSilent bool) time.Duration {
	switch {
	case p.IsInFrame:
		return MaxReadTime
	case isAwaited && p.Side == BackendSide && p.isBytes():
		// Wait longer for a TCP backend: the client's close is already confirmed, so lost data would go unnoticed.
		return max(c.workload.Total(), min(p.Side.EstimateProcessingTime(Volume{Messages: p.maxReplies()}).Handling, MaxReadTime))
	case isAwaited:
	case !isSilent && !p.IsIgnored: // The peer's Close frame may be queued behind an upload.
		return c.workload.Total() + byteTime(c.bytesSinceStart(p))
	case !isSilent:
	case c.wasAwaited: // The other side has stopped waiting, which would end a direct connection too.
		return 0
	case p.Side == ClientSide: // Allow only for reading: a client can process its messages after the close.
		return c.workload.Reading
	}
	return c.workload.Total()
}

// MaxDiscarded is the number of bytes that a peer may still send after its session has closed. It allows for data in
// flight.
const MaxDiscarded = 4 << 20

// MinBacklogRead is the size in bytes from which a single read suggests that the peer has more data queued.
const MinBacklogRead = 1 << 10
