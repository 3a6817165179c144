package session

import (
	"math"
	"time"
)

// The gateway cannot see how far a peer's application has read, so it assumes that the slowest peer works at these
// rates.
const (
	slowestBytesPerSecond    = 4 << 10
	clientMessagesPerSecond  = 10
	BackendMessagesPerSecond = 1

	// maxWorkloadSeconds caps the estimated time that a peer needs to process what it was sent.
	maxWorkloadSeconds = 600
)

// A Side says which kind of peer is at the other end of a connection.
type Side uint8

// A connection leads either to a client or to a backend.
const (
	ClientSide Side = iota
	BackendSide
)

// Side returns whether the peer is a client or a backend.
func (e *Entry) Side() Side {
	if e.Tally.Dialed {
		return BackendSide
	}
	return ClientSide
}

// seconds returns how long the slowest peer takes to read the bytes of v, and to handle its messages.
func (s Side) seconds(v Volume) (reading, handling uint64) {
	if s == BackendSide {
		return v.Bytes / slowestBytesPerSecond, v.Messages / BackendMessagesPerSecond
	}
	return v.Bytes / slowestBytesPerSecond, v.Messages / clientMessagesPerSecond
}

// A Workload is a worst-case estimate of the time that a peer needs to read the bytes sent to it, and to handle the
// messages in them. It extends the timeout for the peer's Close frame.
type Workload struct{ Reading, Handling time.Duration }

// Total returns the sum of the reading and handling times.
func (l Workload) Total() time.Duration { return l.Reading + l.Handling }

func (l Workload) minus(m Workload) Workload {
	return Workload{max(l.Reading-m.Reading, 0), max(l.Handling-m.Handling, 0)}
}

// EstimateProcessingTime estimates how long a very slow client or backend needs to read and handle the bytes and
// messages counted in v.
func (s Side) EstimateProcessingTime(v Volume) Workload {
	reading, handling := s.seconds(v)
	return Workload{cappedWorkload(reading), cappedWorkload(handling)}
}

func cappedWorkload(seconds uint64) time.Duration {
	return time.Duration(min(seconds, maxWorkloadSeconds)) * time.Second
}

// An Output counts what a peer has been sent, and estimates how much of that it has yet to process. It is packed into
// the size of a [Volume] to keep idle WebSockets small.
type Output struct{ bytes, messages meter }

// Volume returns the total numbers of bytes and messages sent.
func (o *Output) Volume() Volume { return Volume{o.bytes.count(), o.messages.count()} }

// IsEmpty reports whether the peer has not been sent any message.
func (o *Output) IsEmpty() bool { return o.messages.count() == 0 }

// Add counts the bytes and messages of v as sent, and extends the estimated time that the peer needs to process them.
// To stay cheap, it reads the clock only when that estimate grows by a whole second.
func (o *Output) Add(w *Worker, to Side, v Volume) {
	o.bytes.add(v.Bytes)
	o.messages.add(v.Messages)
	if to == BackendSide || o.bytes.count()%slowestBytesPerSecond < v.Bytes || o.messages.count()%clientMessagesPerSecond < v.Messages {
		o.prolong(w, to, v)
	}
}

// prolong extends the estimate of the peer's remaining work by v, which has just been counted, in whole seconds.
func (o *Output) prolong(w *Worker, to Side, v Volume) {
	has := o.Volume()
	reading, handling := to.seconds(has)
	hadReading, hadHandling := to.seconds(Volume{has.Bytes - v.Bytes, has.Messages - v.Messages})
	if reading == hadReading && handling == hadHandling {
		return
	}
	now := w.second()
	o.bytes.setLeft(now, o.bytes.left(now, hadReading)+reading-hadReading)
	o.messages.setLeft(now, o.messages.left(now, hadHandling)+handling-hadHandling)
}

// Workload estimates how much longer a very slow peer needs to process all that it has been sent.
func (o *Output) Workload(w *Worker, to Side) Workload {
	now := w.second()
	reading, handling := to.seconds(o.Volume())
	return Workload{cappedWorkload(o.bytes.left(now, reading)), cappedWorkload(o.messages.left(now, handling))}
}

// Done returns the part of the peer's estimated processing time that has already elapsed. Snapshots store this rather
// than the remaining time, so that an older snapshot without the field results in a longer wait, not a shorter one.
func (o *Output) Done(w *Worker, to Side) Workload {
	return to.EstimateProcessingTime(o.Volume()).minus(o.Workload(w, to))
}

// Restore rebuilds o after a binary upgrade from v, the totals sent, and done, the part of the peer's estimated
// processing time that had elapsed.
func (o *Output) Restore(w *Worker, to Side, v Volume, done Workload) {
	*o = Output{}
	o.bytes.add(v.Bytes)
	o.messages.add(v.Messages)
	now, left := w.second(), to.EstimateProcessingTime(v).minus(done)
	o.bytes.setLeft(now, uint64(left.Reading/time.Second))
	o.messages.setLeft(now, uint64(left.Handling/time.Second))
}

// A meter packs two values. The upper 48 bits count the bytes or messages sent to a peer. The lower 16 hold the time,
// in seconds, by which a very slow peer will have processed them. The time wraps after 18 hours, so a long-idle peer
// can seem busy again, which only prolongs a timeout.
type meter uint64

const meterSecondBits = 16

func (w *Worker) second() uint16 { return uint16(w.Uptime() / time.Second) }

func (m meter) count() uint64 { return uint64(m >> meterSecondBits) }

func (m *meter) add(n uint64) { *m += meter(n << meterSecondBits) }

// left returns the estimated seconds from now until the peer has processed what it was sent, but no more than all.
func (m meter) left(now uint16, all uint64) uint64 {
	if seconds := uint64(uint16(m) - now); seconds <= maxWorkloadSeconds {
		return min(seconds, all)
	}
	return 0 // The estimated finish lies in the past.
}

func (m *meter) setLeft(now uint16, seconds uint64) {
	*m = meter(m.count()<<meterSecondBits) | meter(now+uint16(min(seconds, maxWorkloadSeconds)))
}

// WasSentNothing reports whether the peer of ch has been sent no message.
func WasSentNothing(ch Channel) bool { return ch.entry().Out.IsEmpty() }

func byteTime(n uint64) time.Duration {
	return time.Duration(min(n, math.MaxUint32)) * time.Second / slowestBytesPerSecond
}

// A busyUntil is the estimated time, in [Worker.Ticks], at which a very slow peer will have read all the data that it
// has received.
type busyUntil uint32

func (b busyUntil) left(now uint32) time.Duration {
	if d := DurationOf(uint32(b) - now); d <= MaxReadTime {
		return d
	}
	return 0 // The estimated finish lies in the past.
}

func (b *busyUntil) add(now uint32, d time.Duration) {
	*b = busyUntil(now + TicksOf(min(b.left(now)+d, MaxReadTime)))
}

// A ReadProgress detects whether a slow peer is still reading queued data, which may delay our Ping. TCP
// acknowledgements count as progress only while the gateway has a backlog, because the peer's kernel also sends them
// for a hung application until its buffer is full.
type ReadProgress struct {
	mark   uint32    // mark is the last position from Transport.Backlog, shifted left; bit 0 is its isBehind.
	unread busyUntil // unread estimates when the peer will have read the bytes that its kernel has received.
}

// Check reports whether the peer at t had a backlog at the last call, and has received some of it since. The peer's
// kernel accepts data in large, infrequent steps, so each step counts as progress for as long as the peer may need to
// read it, up to [MaxReadTime].
func (r *ReadProgress) Check(w *Worker, t Transport) bool {
	last, now := *r, w.Ticks()
	mark, isBehind := t.Backlog()
	r.mark = uint32(mark) << 1
	if isBehind {
		r.mark++
	}
	step := (int32(r.mark-last.mark) + 1) / 2
	if !last.IsBehind() || step <= 0 {
		return r.unread.left(now) > 0
	}
	r.unread.add(now, byteTime(uint64(step)))
	return true
}

// IsBehind reports whether the peer had a backlog at the last call of Check.
func (r *ReadProgress) IsBehind() bool { return r.mark&1 != 0 }
