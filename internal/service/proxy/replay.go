package proxy

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A replayBuffer holds the latest messages that were sent to a backend, in case it has not processed them.
type replayBuffer struct {
	replay.Buffer
	stale  uint64 // stale is the number of messages that had been sent at the last sweep.
	listed bool   // The buffer is registered for periodic expiry, in pool.replaying.
}

// sweepInterval is the time between sweeps of the replay buffers. A message expires after one to two intervals.
const sweepInterval = 10 * time.Second

// add records f. The buffer keeps at least the last limit bytes, and at most twice as many.
func (b *replayBuffer) add(f *wsproto.Frame, limit int) {
	if len(f.Data) > 2*limit { // Do not copy an oversized frame, which would enlarge the buffer permanently.
		b.Skip(f)
		return
	}
	b.Append(f)
	if b.Len() <= 2*limit {
		return
	}
	b.Trim(limit)
	if b.Len() > 2*limit { // The message in progress alone is too large.
		b.Truncate()
	}
}

// after returns a copy of the records that follow the first n messages, and the number of messages in it. complete is
// false if some of them were dropped.
func (b *replayBuffer) after(n uint64) (records *buffers.Buffer, messages uint64, complete bool) {
	rest, complete := b.After(n)
	if len(rest) == 0 {
		return nil, 0, complete
	}
	return buffers.Clone(rest), b.Count() - n, true
}

// sweep drops the messages that were already buffered at the previous call, and reports whether any messages remain.
func (b *replayBuffer) sweep() bool {
	b.DropBefore(b.stale)
	b.stale = b.Count()
	return b.Len() > 0
}

// reset empties the buffer for another backend.
func (b *replayBuffer) reset() {
	b.Truncate()
	*b = replayBuffer{listed: b.listed}
}

// recordForReplay saves the client's frame f for resending to another backend, and schedules the expiry of old
// messages.
func (p *pair) recordForReplay(f *wsproto.Frame) {
	p.handover.add(f, p.s.o.ReplayBytes)
	if !p.handover.listed {
		p.listForSweep()
	}
}

func (p *pair) listForSweep() {
	p.handover.listed = true
	q := &p.s.pools[p.w.Index]
	q.replaying = append(q.replaying, p)
	if len(q.replaying) == 1 {
		s, w := p.s.State, p.w
		w.Loop.After(sweepInterval, func() { s.sweep(w) })
	}
}

// sweep drops expired messages from the replay buffers on the loop of w, and reschedules itself while any messages
// remain.
func (s *State) sweep(w *session.Worker) {
	q := &s.pools[w.Index]
	q.replaying = slices.DeleteFunc(q.replaying, func(p *pair) bool {
		if p.s.State != s || p.handover == nil { // A reload has moved the pair to another service, or has turned handovers off.
			return true
		}
		p.handover.listed = p.handover.sweep()
		return !p.handover.listed
	})
	if len(q.replaying) == 0 {
		q.replaying = nil
		return
	}
	w.Loop.After(sweepInterval, func() { s.sweep(w) })
}
