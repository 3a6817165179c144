package emulation

import (
	"math"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A KeptOutlet is the snapshot of an [output] for a binary upgrade.
type KeptOutlet struct {
	Stream      int // the saved connection of the current response; -1 if there is none
	Sent, Limit int64
	Queue       []byte
	High        int
	Quiet       time.Duration // the time since the last write
	Held        bool
	WasOver     bool
	Padding     int // bytes of padding per write; 0 if the response has no padding
	Sum, Size   uint32
	Waits       time.Duration // the time left for the client's next request; 0 while there is a response
	Expected    bool          // the client has been told to reconnect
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

// goOn restores o, the output of the session ch, from the snapshot k. h becomes the handler of the current response's
// connection. If there is no such response, ch waits for the client's next request.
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
			wait = timeLeft(session.TicksOf(k.Waits)) // release 1.6.0 may have saved a wrapped-around value
		}
		o.await(l, ch, wait)
		l.MoveToFront(o.listed) // keep the order, since sessions are restored newest first
	}
}

// timeLeft converts the number of ticks until a deadline to a duration of at least one [session.Tick]. If the deadline
// has passed, ticks has wrapped around, and the minimum is returned.
func timeLeft(ticks uint32) time.Duration {
	if ticks > math.MaxInt32 {
		return session.Tick
	}
	return max(session.DurationOf(ticks), session.Tick)
}
