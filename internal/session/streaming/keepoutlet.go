package streaming

import (
	"math"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A KeptOutlet is an [output] on its way into the new process.
type KeptOutlet struct {
	Stream      int // number of the response under way; -1 for none
	Sent, Limit int64
	Queue       []byte
	High        int
	Quiet       time.Duration // since the last write
	Held        bool
	WasOver     bool
	Padding     int // of a response with padding; 0 for others
	Sum, Size   uint32
	Waits       time.Duration // for the client's next request; 0 while there is a response
	Expected    bool          // the client has been told to come back
	Receiving   time.Duration // for how long the client may still be receiving a response that has ended
}

// SnapshotOutput returns the snapshot of the output. t is Conn without any wrapper that the session has added.
func (s *Core) SnapshotOutput(t session.Transport, p session.Passage) (k KeptOutlet, ok bool) {
	o := &s.output
	k = KeptOutlet{
		Stream: -1, Sent: o.sent, Limit: int64(o.limit), Queue: slices.Clone(o.Queued()), High: int(o.high),
		Quiet: o.Since(o.LastWrite), Held: o.IsDelayed, WasOver: o.wasOver, Expected: o.expected,
	}
	if o.listed != nil {
		k.Waits = timeLeft(o.due - o.w.Ticks())
	}
	if o.IsReceiving() {
		k.Receiving = s.Out.Workload(o.w.Worker, session.ClientSide).Reading
	}
	if t == nil {
		return k, true
	}
	k.Stream, ok = p.Save(t)
	return k, ok
}

// Restore is like [Core.Begin] for a session from a snapshot, whose output is k. wrap, if not nil, wraps the connection
// of its response. Without a response, the session waits for one.
func (s *Core) Restore(ch Owner, k *KeptOutlet, about *session.Snapshot, r *session.Route, p session.Passage, wrap func(session.Transport) session.Transport) {
	o := &s.output
	o.w.stray(&s.ID)
	o.w.Continue(ch, about, r)
	o.counters = s.Tally
	o.limit, o.sent, o.high, o.wasOver = bodyLimit(k.Limit), k.Sent, int32(k.High), k.WasOver
	o.LastWrite = o.w.Ticks() - session.TicksOf(k.Quiet)
	if k.Receiving > 0 {
		o.receiving = o.w.Ticks() + session.TicksOf(k.Receiving)
	}
	if len(k.Queue) > 0 {
		o.queue = buffers.Clone(k.Queue)
		o.w.queued += len(k.Queue)
		o.counters.Buffered += int64(len(k.Queue))
	}
	if k.Stream >= 0 {
		p.Continue(k.Stream, func(t session.Transport) session.Handler {
			r.Tune(t)
			o.Conn, o.IsDelayed = t, k.Held
			if wrap != nil {
				o.Conn = wrap(t)
			}
			return ch
		})
	}
	if o.Conn == nil {
		wait := o.w.DetachTimeout
		if k.Waits != 0 {
			wait = k.Waits
		}
		o.Await(ch, k.Expected, wait)
		o.w.waiting.of(k.Expected).MoveToFront(o.listed) // the latest conversation was kept first
	}
}

// timeLeft converts the ticks until a deadline, which have wrapped around if its timer is overdue.
func timeLeft(ticks uint32) time.Duration {
	if ticks > math.MaxInt32 {
		return session.Tick
	}
	return max(session.DurationOf(ticks), session.Tick)
}
