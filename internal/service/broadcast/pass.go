package broadcast

import (
	"slices"

	"github.com/kzfast/kzfast/internal/session"
)

// A pass delivers one or more bursts to every subscriber of a hub, over as many loop iterations as it needs.
type pass struct {
	burst   *session.Shared // the pass's parcels joined into one burst; nil between passes
	parcels int             // how many parcels at the front of the hub's queue the pass covers
	number  uint32
	at      int    // index of the next subscriber
	stored  bool   // the parcels have been added to the backlog
	first   uint64 // the backlog's number for the first parcel, if stored
}

// writeUnit is the number of bytes whose copying costs about as much time as the fixed overhead of one write system
// call.
const writeUnit = 16 << 10

// deliver queues p for all subscribers, and starts delivering it at once unless a pass is in progress.
func (h *hub) deliver(p *parcel) {
	h.queue = append(h.queue, p)
	if len(h.queue) == 1 {
		h.deliverSlice()
	}
}

// deliverSlice makes as many deliveries as one loop iteration allows, and posts itself again if more remain. After a
// panic, only the subscriber that caused it misses the burst.
func (h *hub) deliverSlice() {
	defer func() {
		if len(h.queue) > 0 {
			h.from.w.Loop.Post(h.nextTurn)
		}
	}()
	budget := session.Budget(h.from.w.Loop)
	for p := &h.pass; len(h.queue) > 0 && budget > 0; {
		if p.burst == nil {
			h.beginPass()
		}
		for cost := 1 + p.burst.Len()/writeUnit; p.at < h.subs.Len() && budget > 0; budget -= cost {
			s := *h.subs.At(p.at)
			if p.at++; s.pass != p.number {
				s.pass = p.number
				s.deliver(p.burst)
			}
		}
		if p.at == h.subs.Len() {
			h.endPass()
		}
	}
}

// beginPass joins as many queued bursts as fit into one, so that each subscriber costs one write for all of them.
func (h *hub) beginPass() {
	// Strip the position markers if a reload has turned resuming off. New clients cannot recognize them, and would
	// mistake them for feed data.
	if h.queue[0].Positions != nil && h.replayBytes == 0 {
		h.queue[0] = h.queue[0].withoutPositions()
	}
	n, room := 1, min(burstSize, h.from.s.o.MaxPending/2)-h.queue[0].Footprint()
	for n < len(h.queue) && h.queue[n].Footprint() <= room && h.queue[n].continues(h.queue[n-1]) {
		room -= h.queue[n].Footprint()
		n++
	}
	h.pass = pass{burst: join(h.queue[:n]), parcels: n, number: h.pass.number + 1}
	h.advance(h.pass.burst)
	switch {
	case h.behind > 0:
		h.store(h.window)
	case h.replayBytes > 0:
		h.store(max(h.replayBytes, h.pass.burst.Len())) // a subscriber that falls behind in this pass needs all of it
	}
}

func (h *hub) endPass() {
	p := &h.pass
	for _, delivered := range h.queue[:p.parcels] {
		delivered.arrived()
	}
	h.queue = slices.Delete(h.queue, 0, p.parcels)
	*p = pass{number: p.number}
}

// store adds the bursts of the pass to the backlog. They stay as they were published, so that all loops share their
// memory.
func (h *hub) store(limit int) {
	p := &h.pass
	p.stored, p.first = true, h.backlog.end()
	for _, part := range h.queue[:p.parcels] {
		h.backlog.add(&part.Shared, limit)
	}
}

// retainPass holds the bursts of the current pass in the backlog for a subscriber that has fallen behind, and returns
// the number of the first.
func (h *hub) retainPass() uint64 {
	if !h.pass.stored {
		h.store(h.window)
	}
	h.markBehind(h.pass.first)
	return h.pass.first
}

// continues reports whether the messages of p directly follow those of before in the feed, so that both can be sent
// together.
func (p *parcel) continues(before *parcel) bool {
	if p.Positions == nil || before.Positions == nil {
		return p.Positions == before.Positions
	}
	return !p.Positions.Gap && !before.Positions.Gap && p.Positions.First == before.End()
}

// join returns one burst with the messages of all parcels.
func join(parcels []*parcel) *session.Shared {
	first := &parcels[0].Shared
	if len(parcels) == 1 {
		return first
	}
	m := &session.Shared{Copied: first.Copied}
	if p := first.Positions; p != nil {
		m.Positions = &session.Positions{First: p.First, At: p.At, Token: p.Token}
	}
	var all session.Gathering
	for _, p := range parcels {
		for _, message := range p.Messages {
			all.Add(message.Op, message.Payload)
		}
		if m.Positions != nil {
			m.Positions.IDs = append(m.Positions.IDs, p.Positions.IDs...)
		}
	}
	all.Move(m)
	return m
}
