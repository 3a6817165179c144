package broadcast

import (
	"sort"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// seekInterval is how often a subscriber polls for a position that this member has not reached yet.
const seekInterval = 50 * time.Millisecond

// wantsPositions reports whether m has positions and the client opted in to them.
func (s *subscriber) wantsPositions(m *session.Shared) bool {
	return m.Positions != nil && s.ch.Follows()
}

// needsToken reports whether the client relies on a token from its first message to tell position markers from feed
// data. That excludes a client whose resume position is still being looked up, since it has had no message yet, and
// Server-Sent Events clients, which get no markers.
func (s *subscriber) needsToken() bool {
	return s.ch.Kind() == session.KindWebSocket && s.ch.Follows() && s.pace != seeking
}

// suspend stops the deliveries to a client that is about to be disconnected.
func (s *subscriber) suspend() {
	s.leaveBacklog(cut)
	s.pace = cut
}

// resumeAt resumes the feed at the client's position, or sends the current position if the client has none.
func (s *subscriber) resumeAt(since []byte) {
	if len(since) == 0 {
		s.sendPosition(s.h.pos, nil)
		return
	}
	now := time.Now()
	c, ok := parseCursor(since, now.UnixMilli())
	if !ok {
		s.sendGap(0)
		return
	}
	s.pace, s.cursor = seeking, &c
	s.seek(runclock.Now().Add(2 * s.service().o.Resume.Skew))
}

// seek resolves the client's cursor, retrying until the deadline if this member lags behind the client.
func (s *subscriber) seek(deadline time.Time) {
	if s.pace != seeking {
		return
	}
	if s.service().index == nil { // a reload has turned resuming off
		s.endSeek()
		return
	}
	c, now := s.cursor, time.Now()
	n, v := s.service().index.find(c, now.UnixMilli(), s.h.payload)
	switch {
	case v == Found && n < s.h.nextSeq:
		s.endSeek()
		s.replay(n, c)
	case v != Gap && runclock.Until(deadline) > 0:
		s.h.from.w.Loop.After(seekInterval, func() { s.seek(deadline) })
	default:
		s.endSeek()
		s.sendGap(max(now.UnixMilli()-c.id.At, 1))
	}
}

func (s *subscriber) endSeek() { s.pace, s.pass, s.cursor = steady, s.h.pass.number, nil }

// sendPosition sends a position, preceded by a gap unless gap is nil.
func (s *subscriber) sendPosition(pos string, gap *time.Duration) {
	p := &session.Positions{First: s.h.nextSeq, IDs: []string{pos}, Token: s.service().index.token}
	if gap != nil {
		p.Gap, p.Away = true, *gap
	}
	s.ch.SendShared(&session.Shared{Positions: p})
}

// sendGap notifies a reconnecting client of lost messages. away is its absence in ms, or 0 if unknown.
func (s *subscriber) sendGap(away int64) {
	gap := time.Duration(away) * time.Millisecond
	s.sendPosition(session.NoPosition, nil) // the first marker only tells the client that resuming is supported
	s.sendPosition(s.h.pos, &gap)
}

// replay sends the messages after number last, the last one that the client received.
func (s *subscriber) replay(last uint64, c *cursor) {
	late := &s.h.backlog
	i := sort.Search(len(late.bursts), func(i int) bool { return late.bursts[i].End() > last+1 })
	if i < len(late.bursts) && late.bursts[i].Positions.First > last+1 {
		s.sendGap(max(time.Now().UnixMilli()-c.id.At, 1))
		return
	}
	pos := c.name
	if c.count > 0 {
		pos = s.service().index.idOf(last)
	}
	s.sendPosition(pos, nil)
	if i == len(late.bursts) {
		return // the client missed nothing
	}
	if m := late.bursts[i]; m.Positions.First <= last {
		s.ch.SendShared(m.After(int(last + 1 - m.Positions.First)))
		i++
	}
	s.pace, s.next = behind, late.first+uint64(i)
	s.h.markBehind(s.next)
	s.catchUp()
}

// advance records the loop's position in the feed.
func (h *hub) advance(m *session.Shared) {
	if p := m.Positions; p != nil {
		h.nextSeq, h.pos = m.End(), p.IDs[len(p.IDs)-1]
	}
}

// payload returns the payload of a message in the loop's replay buffer.
func (h *hub) payload(number uint64) (p []byte, ok bool) {
	late := h.backlog.bursts
	i := sort.Search(len(late), func(i int) bool { return late[i].End() > number })
	if i == len(late) || late[i].Positions.First > number {
		return nil, false
	}
	return late[i].Messages[number-late[i].Positions.First].Payload, true
}

// markGap is called when the backend connects, and records a gap in the feed if the backend had been disconnected.
func (s *Service) markGap(from *flow) {
	r := s.index
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if !r.downSince.IsZero() {
		r.startTrack(r.next, now.UnixMilli())
		p := new(parcel)
		r.assignIDs(&p.Shared, now)
		p.Positions.Gap, p.Positions.Away = true, now.Sub(r.downSince)
		s.hand(p, from)
	} else if r.next == 0 { // first connection: do not count the time before it as silence in the feed
		r.restart()
	}
	r.downSince = time.Time{}
}

// markDown records that the backend has disconnected. r may be nil.
func (r *feedIndex) markDown() {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.downSince = time.Now()
	}
}
