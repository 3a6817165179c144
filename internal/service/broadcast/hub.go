package broadcast

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/paged"
)

// A hub is the subscribers of one loop. It belongs to that loop.
type hub struct {
	subs paged.List[*subscriber]
	from gatherer // messages of its clients, when these are broadcast

	late   backlog // empty unless some are behind
	behind int     // subscribers that are
	needed uint64  // number of the first burst that one of them has needed
	window int     // bytes that late may hold
	keeps  int     // bytes of late that stay for clients that come back

	seen uint64 // number of the next message
	pos  string // behind the last one

	before *backlog // in which the subscribers of the old process have their positions

	queue    []*parcel // bursts that not all subscribers have got; the first are those of pass
	pass     pass
	nextTurn func() // h.deliverSlice, bound once
}

// begin prepares h for its first subscriber.
func (h *hub) begin(s *Service, w *session.Worker) {
	h.from.begin(w)
	h.nextTurn = h.deliverSlice
	h.configure(s)
	h.pos = session.NoPosition
}

// configure applies the options of s.
func (h *hub) configure(s *Service) {
	h.from.s = s
	h.window, h.keeps = max(s.o.MaxPending-s.mark(), s.o.Resume.Bytes), s.o.Resume.Bytes
}

// add subscribes s. Its first message is the one after the pass under way.
func (h *hub) add(s *subscriber) {
	s.index, s.pass = h.subs.Len(), h.pass.number
	h.subs.Append(s)
	s.service().subscribers.Add(1)
}

// remove unsubscribes s, and fills its place so that the pass under way skips nobody.
func (h *hub) remove(s *subscriber) {
	s.service().subscribers.Add(-1)
	gap := s.index
	fillFrom := func(i int) {
		if i != gap {
			moved := *h.subs.At(i)
			*h.subs.At(gap), moved.index = moved, gap
			gap = i
		}
	}
	if gap < h.pass.at {
		h.pass.at--
		fillFrom(h.pass.at)
	}
	fillFrom(h.subs.Len() - 1)
	h.subs.Pop()
}

// waits says that one more subscriber needs the backlog, from burst number next on.
func (h *hub) waits(next uint64) {
	if h.behind++; h.behind == 1 || next < h.needed {
		h.needed = next
	}
}

// caughtUp says that one subscriber less needs the backlog.
func (h *hub) caughtUp() {
	switch h.behind--; {
	case h.behind > 0:
	case h.keeps == 0:
		h.dropBacklog()
	default:
		end := h.late.end()
		if h.pass.burst != nil { // the last one may be on its way
			end--
		}
		for n := max(h.needed, h.late.first); n < end; n++ {
			h.late.at(n).Forget()
		}
	}
}

func (h *hub) dropBacklog() {
	h.late.empty()
	h.pass.stored = false
}
