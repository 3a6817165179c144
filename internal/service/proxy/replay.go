package proxy

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/buffers"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A replayBuffer holds the latest messages that were sent to a backend, in case it has not processed them.
type replayBuffer struct {
	sent      uint64 // complete messages
	dropped   uint64 // how many of them came before records
	records   *buffers.Buffer
	stale     int  // bytes of records that were there at the last sweep
	partial   bool // a message is under way
	truncated bool // and its beginning was dropped
	listed    bool // in pool.replaying
}

// sweepInterval is how long a message is kept at least; at most it is twice that.
const sweepInterval = 10 * time.Second

// add records f. The buffer keeps at least the last limit bytes, and at most twice as many.
func (b *replayBuffer) add(f *wsproto.Frame, limit int) {
	if len(f.Data) > 2*limit { // copying it would leave the buffer with that capacity
		b.truncated, b.stale = true, 0
		if b.records != nil {
			b.records.Reset()
		}
	}
	if !b.truncated {
		if b.records == nil {
			b.records, b.dropped, b.stale = buffers.Get(recordHead+len(f.Data)), b.sent, 0
		}
		excess := b.excess(f, limit)
		if excess > 0 { // first, or the buffer would double for the sake of one record
			excess -= b.dropOldest(excess)
		}
		b.records = addRecord(b.records, f)
		if excess > 0 {
			b.dropOldest(excess)
			b.truncated = len(b.records.B) > 2*limit // the message under way alone is too large
			if b.truncated {
				b.records.B = b.records.B[:0]
			}
		}
	}
	b.partial = !f.Last()
	if !b.partial {
		b.sent++
		if b.truncated {
			b.truncated, b.dropped = false, b.sent
		}
	}
}

// excess returns the number of bytes to drop when f is added.
func (b *replayBuffer) excess(f *wsproto.Frame, limit int) int {
	if n := len(b.records.B) + recordHead + len(f.Data); n > 2*limit {
		return n - limit
	}
	return 0
}

// dropOldest drops complete messages until n bytes are gone, and returns how many are.
func (b *replayBuffer) dropOldest(n int) int {
	at := 0
	for at < n {
		size, complete := messageSize(b.records.B[at:])
		if !complete {
			break
		}
		at += size
		b.dropped++
	}
	b.records.B = append(b.records.B[:0], b.records.B[at:]...)
	b.stale = max(b.stale-at, 0)
	return at
}

// after returns a copy of the records that follow the first n messages, and the number of messages in it. complete is
// false if some of them were dropped.
func (b *replayBuffer) after(n uint64) (records *buffers.Buffer, messages uint64, complete bool) {
	if n == b.sent && !b.partial {
		return nil, 0, true
	}
	if b.records == nil || b.truncated || n < b.dropped {
		return nil, 0, false
	}
	rest := b.records.B
	for range n - b.dropped {
		size, _ := messageSize(rest)
		rest = rest[size:]
	}
	return buffers.Clone(rest), b.sent - n, true
}

// sweep drops what was there at the last sweep, and reports whether anything is left.
func (b *replayBuffer) sweep() bool {
	if b.records == nil {
		return false
	}
	b.dropOldest(b.stale)
	b.stale = len(b.records.B)
	if b.stale == 0 && !b.partial {
		b.free()
	}
	return b.records != nil
}

func (b *replayBuffer) free() {
	if b.records != nil {
		buffers.Put(b.records)
		b.records = nil
	}
}

// reset empties the buffer for another backend.
func (b *replayBuffer) reset() {
	b.free()
	*b = replayBuffer{listed: b.listed}
}

// recordForReplay adds f to the client's replay buffer, and has the loop sweep that from now on.
func (p *pair) recordForReplay(f *wsproto.Frame) {
	p.failover.add(f, p.s.o.Memory)
	if p.failover.listed {
		return
	}
	p.listForSweep()
}

func (p *pair) listForSweep() {
	p.failover.listed = true
	q := &p.s.pools[p.w.Index]
	q.replaying = append(q.replaying, p)
	if len(q.replaying) == 1 {
		s, w := p.s.State, p.w
		w.Loop.After(sweepInterval, func() { s.sweep(w) })
	}
}

// sweep sweeps the replay buffers of one loop.
func (s *State) sweep(w *session.Worker) {
	q := &s.pools[w.Index]
	q.replaying = slices.DeleteFunc(q.replaying, func(p *pair) bool {
		if p.s.State != s || p.failover == nil { // a reload has moved it, or has switched handovers off
			return true
		}
		p.failover.listed = p.failover.sweep()
		return !p.failover.listed
	})
	if len(q.replaying) == 0 {
		q.replaying = nil
		return
	}
	w.Loop.After(sweepInterval, func() { s.sweep(w) })
}
