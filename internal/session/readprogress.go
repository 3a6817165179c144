package session

import (
	"math"
	"time"
)

func byteTime(n uint64) time.Duration {
	return time.Duration(min(n, math.MaxUint32)) * time.Second / slowestBytesPerSecond
}

// A busyUntil is the tick by which the slowest peer has read what it has received.
type busyUntil uint32

func (b busyUntil) left(now uint32) time.Duration {
	if d := DurationOf(uint32(b) - now); d <= MaxReadTime {
		return d
	}
	return 0 // it has passed
}

func (b *busyUntil) add(now uint32, d time.Duration) {
	*b = busyUntil(now + TicksOf(min(b.left(now)+d, MaxReadTime)))
}

// A ReadProgress tells whether a peer is working through a backlog, behind which our Ping may wait. Acknowledgements
// without a backlog prove nothing, since the kernel sends them for a hung application too.
type ReadProgress struct {
	mark   uint32    // twice that of its backlog at the last look, plus 1 if it had one
	unread busyUntil // what it has received of a backlog, and may still have in its own buffers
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
	r.unread.add(now, byteTime(uint64(step)))
	return true
}

// IsBehind reports whether the peer had a backlog at the last look.
func (r *ReadProgress) IsBehind() bool { return r.mark&1 != 0 }
