package broadcast

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/paged"
)

// A hub holds the subscribers on one loop, and belongs to that loop.
type hub struct {
	subs paged.List[*subscriber]
	from gatherer // collects the clients' messages, if those are broadcast

	backlog     backlog // bursts held for subscribers that are behind, and for resuming
	behind      int     // number of subscribers that are behind
	needed      uint64  // number of the earliest burst that one of those subscribers has needed
	window      int     // the size limit of backlog, in bytes
	replayBytes int     // how many bytes of backlog are retained for clients that resume

	nextSeq uint64 // sequence number of the next message
	pos     string // the position after the latest message

	restoredBacklog *backlog // the backlog that the positions of subscribers restored from a snapshot refer to

	queue    []*parcel // message batches not yet delivered to all subscribers, oldest first
	pass     pass
	nextTurn func() // h.deliverSlice, stored once to avoid an allocation per call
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
	h.window, h.replayBytes = max(s.o.MaxPending-s.mark(), s.o.Resume.Bytes), s.o.Resume.Bytes
}

// add subscribes s to the hub. s does not get the messages that are being delivered at this moment, only later ones.
func (h *hub) add(s *subscriber) {
	s.index, s.pass = h.subs.Len(), h.pass.number
	h.subs.Append(s)
	s.service().subscribers.Add(1)
}

// remove unsubscribes s, and fills its slot in such a way that the pass in progress skips no subscriber.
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

// markBehind records that a subscriber has fallen behind, and needs the backlog from burst number next on.
func (h *hub) markBehind(next uint64) {
	if h.behind++; h.behind == 1 || next < h.needed {
		h.needed = next
	}
}

// caughtUp records that a subscriber no longer needs the backlog. Once no subscriber is behind, it frees the backlog's
// memory, except for the messages that resuming clients may need.
func (h *hub) caughtUp() {
	switch h.behind--; {
	case h.behind > 0:
	case h.replayBytes == 0:
		h.dropBacklog()
	default:
		end := h.backlog.end()
		if h.pass.burst != nil { // the last burst may still be being delivered
			end--
		}
		for n := max(h.needed, h.backlog.first); n < end; n++ {
			h.backlog.at(n).Forget()
		}
	}
}

func (h *hub) dropBacklog() {
	h.backlog.empty()
	h.pass.stored = false
}
