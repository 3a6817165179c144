package broadcast

import (
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/session"
)

// A hub is the subscribers of one loop. It belongs to that loop, but for
// count.
type hub struct {
	subs  []*subscriber // nil where one ended during the delivery under way
	from  gatherer      // messages of its clients, when these are broadcast
	count atomic.Int32  // of subs; safe for any goroutine

	late   backlog // empty unless some are behind
	behind int     // subscribers that are
	needed uint64  // number of the first burst that one of them has needed
	window int     // bytes that late may hold
	keeps  int     // bytes of late that stay for clients that come back

	seen uint64 // number of the next message
	pos  string // behind the last one

	before *backlog // in which the subscribers of the old process have their positions

	delivering bool
	gaps       bool // subs has nils
}

// begin prepares h for its first subscriber.
func (h *hub) begin(s *Service, w *session.Worker) {
	h.from.s = s
	h.from.begin(w)
	h.window = max(s.o.MaxPending-s.mark(), s.o.Resume.Bytes)
	h.keeps, h.pos = s.o.Resume.Bytes, session.NoPosition
}

func (h *hub) add(s *subscriber) {
	s.index = len(h.subs)
	h.subs = append(h.subs, s)
	h.count.Add(1)
	s.s.subscribers.Add(1)
}

func (h *hub) remove(s *subscriber) {
	h.count.Add(-1)
	s.s.subscribers.Add(-1)
	if h.delivering {
		h.subs[s.index] = nil
		h.gaps = true
		return
	}
	last := len(h.subs) - 1
	h.subs[s.index] = h.subs[last]
	h.subs[s.index].index = s.index
	h.subs[last] = nil
	h.subs = h.subs[:last]
}

func (h *hub) deliver(m *session.Shared) {
	h.delivering = true
	defer h.delivered()
	h.advance(m)
	switch {
	case h.behind > 0:
		h.late.add(m, h.window)
	case h.keeps > 0:
		h.late.add(m, h.keeps)
	}
	for i, n := 0, len(h.subs); i < n; i++ {
		if s := h.subs[i]; s != nil {
			s.deliver(m)
		}
	}
}

func (h *hub) delivered() {
	h.delivering = false
	if h.gaps {
		h.compact()
	}
}

// keep puts m, which is being delivered, into the backlog for one more subscriber
// and gives its number.
func (h *hub) keep(m *session.Shared) uint64 {
	if n := len(h.late.bursts); n == 0 || h.late.bursts[n-1] != m {
		h.late.add(m, h.window)
	}
	h.waits(h.late.end() - 1)
	return h.late.end() - 1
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
		h.late.empty()
	default:
		end := h.late.end()
		if h.delivering { // the last one
			end--
		}
		for n := max(h.needed, h.late.first); n < end; n++ {
			h.late.at(n).Forget()
		}
	}
}

// compact closes the gaps that a delivery has left.
func (h *hub) compact() {
	kept := h.subs[:0]
	for _, s := range h.subs {
		if s != nil {
			s.index = len(kept)
			kept = append(kept, s)
		}
	}
	clear(h.subs[len(kept):])
	h.subs, h.gaps = kept, false
}
