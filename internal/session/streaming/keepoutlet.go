package streaming

import (
	"math"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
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

func (o *output) keep(out *session.Output, p session.Passage) (k KeptOutlet, ok bool) {
	k = KeptOutlet{
		Stream: -1, Sent: o.sent, Limit: int64(o.limit), Queue: slices.Clone(o.queued()), High: int(o.high),
		Quiet: o.since(o.lastWrite), Held: o.held, WasOver: o.wasOver, Expected: o.expected,
	}
	if o.listed != nil {
		k.Waits = timeLeft(o.due - o.w.Ticks())
	}
	if o.isReceiving() {
		k.Receiving = out.Workload(o.w.Worker, session.ClientSide).Reading
	}
	t := o.t
	if t == nil {
		return k, true
	}
	if z, is := t.(*padded); is {
		t, k.Padding = z.Transport, z.block
		k.Sum, k.Size = z.gzip.Keep()
	}
	k.Stream, ok = p.Save(t)
	return k, ok
}

// goOn makes o, which writes to the client of ch, what k was. Without a response ch waits.
func (k *KeptOutlet) goOn(o *output, ch awaiting, h session.Handler, r *session.Route, p session.Passage) {
	o.limit, o.sent, o.high, o.wasOver = bodyLimit(k.Limit), k.Sent, int32(k.High), k.WasOver
	o.lastWrite = o.w.Ticks() - session.TicksOf(k.Quiet)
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
			if o.t, o.held = t, k.Held; k.Padding > 0 {
				z := &padded{Filter: transport.Filter{Transport: t}, output: o, block: k.Padding}
				z.gzip.Continue(k.Sum, k.Size)
				o.t = z
			}
			return h
		})
	}
	if o.t == nil {
		l := &o.w.waiting.lost
		if k.Expected {
			l = &o.w.waiting.expected
		}
		wait := o.w.DetachTimeout
		if k.Waits != 0 {
			wait = k.Waits
		}
		o.await(l, ch, wait)
		l.MoveToFront(o.listed) // the latest conversation was kept first
	}
}

// timeLeft converts the ticks until a deadline, which have wrapped around if its timer is overdue.
func timeLeft(ticks uint32) time.Duration {
	if ticks > math.MaxInt32 {
		return session.Tick
	}
	return max(session.DurationOf(ticks), session.Tick)
}
