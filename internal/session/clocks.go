package session

import (
	"math"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// This file measures how long a peer has made no progress. Time that bytes spend in our own queues and pauses never counts.

const (
	// maxReadTime is how long a peer may take, beyond the close timeout, to work through what it has received.
	maxReadTime = 30 * time.Second
	// maxHeldTime is how long our own pauses may prolong a closing handshake, which a peer can cause by sending.
	maxHeldTime = 10 * time.Minute

	// A peer's kernel hides how far its application has read. It is assumed to be no slower than this.
	slowestBytesPerSecond = 4 << 10
	clientTimePerMessage  = 100 * time.Millisecond
	backendTimePerMessage = time.Second

	looksPerCloseTimeout = 5
)

func byteTime(n uint64) time.Duration {
	return time.Duration(min(n, math.MaxUint32)) * time.Second / slowestBytesPerSecond
}

// ReadTime returns how long the slowest client takes for v.
func ReadTime(v Volume) time.Duration {
	return byteTime(v.Bytes) + time.Duration(min(v.Messages, math.MaxUint32))*clientTimePerMessage
}

// A workload is the tick by which the slowest peer has worked through what it was sent. To save memory, a closing client
// has none, and is assumed to have all its messages still to read.
type workload uint32

func (l workload) left(now uint32) time.Duration {
	if d := DurationOf(uint32(l) - now); d <= maxHeldTime {
		return d
	}
	return 0 // it has passed
}

func (l *workload) add(now uint32, d time.Duration) {
	*l = workload(now + TicksOf(min(l.left(now)+d, maxHeldTime)))
}

// frameTime returns how long the slowest backend takes for the frame that begins with f.
func frameTime(f *wsproto.Frame) time.Duration {
	if f.Op == wsproto.OpContinuation {
		return byteTime(uint64(f.Len))
	}
	return byteTime(uint64(f.Len)) + backendTimePerMessage
}

// readTime returns how long the peer may need for the messages before our Close frame.
func (s *WebSocket) readTime() time.Duration {
	if s.dials() {
		return s.extra.dialed.workload.left(s.closing().clock.began)
	}
	return ReadTime(s.Out)
}

// A CloseClock limits the wait for a peer's Close frame. It sets the timer of the transport, unless that is nil.
// Times are in ticks.
type CloseClock struct {
	began    uint32
	received uint32 // since when the peer has had everything, and we have been reading from it
	heard    uint32
	isSet    bool
	wasHeld  bool // at the last look, or since
}

// Start sets the clock to zero.
func (c *CloseClock) Start(w *Worker, t Transport) {
	now := w.Ticks()
	*c = CloseClock{began: now, received: now, heard: now, isSet: true}
	c.lookLater(w, t)
}

func (c *CloseClock) lookLater(w *Worker, t Transport) {
	if t != nil {
		t.SetTimeout(w.CloseInterval())
	}
}

// CloseInterval is the time between two looks at a [CloseClock].
func (w *Worker) CloseInterval() time.Duration { return w.CloseTimeout / looksPerCloseTimeout }

// Heard notes input from the peer.
func (c *CloseClock) Heard(w *Worker) { c.heard = w.Ticks() }

// Held notes that the time is not the peer's, as when we have stopped reading from it.
func (c *CloseClock) Held() { c.wasHeld = true }

// HasExpired handles the timer. The peer at t may need readTime for what it was sent, and isPaused says that we do not read
// from it. While it is still receiving, the send timeout applies instead.
func (c *CloseClock) HasExpired(w *Worker, t Transport, readTime time.Duration, isPaused bool) bool {
	now := w.Ticks()
	if !c.isSet { // an upgrade has brought it
		c.Start(w, t)
	}
	throttle, _ := t.(*Throttle)
	isHeld := (isPaused || throttle != nil && throttle.waiting) && DurationOf(now-c.began) < maxHeldTime || t != nil && t.Sending()
	if isHeld || c.wasHeld && DurationOf(now-c.began) < maxHeldTime {
		c.received = now
	}
	c.wasHeld = isHeld
	timeout := w.CloseTimeout - Tick // the clock is coarse
	waited, silent := DurationOf(now-c.received)-timeout, DurationOf(now-c.heard)-timeout
	if waited >= maxReadTime || waited >= readTime && silent >= 0 {
		return true
	}
	c.lookLater(w, t)
	return false
}

// HasProgressed reports whether the peer has been receiving, sending or held since the look before the last.
func (c *CloseClock) HasProgressed(w *Worker) bool {
	return c.received == w.Ticks() || c.wasJustHeard(w)
}

func (c *CloseClock) wasJustHeard(w *Worker) bool {
	return c.heard != c.began && DurationOf(w.Ticks()-c.heard) <= w.CloseInterval()
}

// A ReadProgress tells whether a peer is working through a backlog, behind which our Ping may wait. Acknowledgements
// without a backlog prove nothing, since the kernel sends them for a hung application too.
type ReadProgress struct {
	mark   uint32   // twice that of its backlog at the last look, plus 1 if it had one
	unread workload // what it has received of a backlog, and may still have in its own buffers
}

// Look reports whether the peer at t had a backlog at the last look, and has received some of it since. Its kernel takes
// data in large, rare steps, so each step goes on counting for as long as it may take to read, up to maxReadTime.
func (r *ReadProgress) Look(w *Worker, t Transport) bool {
	last, now := *r, w.Ticks()
	mark, isBehind := t.Backlog()
	if r.mark = uint32(mark) << 1; isBehind {
		r.mark++
	}
	step := (int32(r.mark-last.mark) + 1) / 2
	if !last.IsBehind() || step <= 0 {
		return r.unread.left(now) > 0
	}
	r.unread.add(now, min(byteTime(uint64(step)), maxReadTime-r.unread.left(now)))
	return true
}

// IsBehind reports whether the peer had a backlog at the last look.
func (r *ReadProgress) IsBehind() bool { return r.mark&1 != 0 }
