package broadcast

import (
	"sort"
	"time"

	"github.com/kzfast/kzfast/internal/position"
	"github.com/kzfast/kzfast/session"
)

// seekPause is the time between two looks for a place that this member has yet to get to.
const seekPause = 50 * time.Millisecond

// follows reports whether the client is told its places.
func (s *subscriber) follows() bool {
	f, ok := s.ch.(session.Follower)
	return ok && f.Follows()
}

// returns has a client go on where it was, or tells it where it is.
func (s *subscriber) returns(since []byte) {
	if len(since) == 0 {
		s.tell(s.h.place, nil)
		return
	}
	now := time.Now()
	c, ok := claimOf(since, now.UnixMilli())
	if !ok {
		s.misses(0)
		return
	}
	s.pace, s.claim = seeking, &c
	s.seek(now.Add(2 * s.s.o.Resume.Skew))
}

// seek finds the place of a client, for which it may have to wait until this member has heard as much.
func (s *subscriber) seek(until time.Time) {
	if s.pace != seeking {
		return
	}
	c, now := s.claim, time.Now()
	n, v := s.s.register.find(c, now.UnixMilli(), s.h.payload)
	switch {
	case v == position.Found && n < s.h.seen:
		s.pace, s.claim = steady, nil
		s.goOn(n, c)
	case v != position.Gap && now.Before(until):
		s.h.from.w.Loop.After(seekPause, func() { s.seek(until) })
	default:
		s.pace, s.claim = steady, nil
		s.misses(max(now.UnixMilli()-c.id.At, 1))
	}
}

// tell says where the client is, and what it misses there; nil: nothing.
func (s *subscriber) tell(place string, gap *time.Duration) {
	p := &session.Places{First: s.h.seen, Names: []string{place}, Word: s.s.register.word}
	if gap != nil {
		p.Gap, p.Away = true, *gap
	}
	s.ch.SendShared(&session.Shared{Places: p})
}

// misses tells a client that comes back that something is missing, and for how many ms it was away; 0: nobody knows.
func (s *subscriber) misses(away int64) {
	gap := time.Duration(away) * time.Millisecond
	s.tell(session.NoPlace, nil) // first of all, that it is told places; the present one comes with the gap
	s.tell(s.h.place, &gap)
}

// goOn sends what there is behind message number last, which the client has had.
func (s *subscriber) goOn(last uint64, c *claim) {
	late := &s.h.late
	i := sort.Search(len(late.bursts), func(i int) bool { return late.bursts[i].End() > last+1 })
	if i < len(late.bursts) && late.bursts[i].Places.First > last+1 {
		s.misses(max(time.Now().UnixMilli()-c.id.At, 1))
		return
	}
	place := c.name
	if c.count > 0 {
		place = s.s.register.nameOf(last)
	}
	if s.tell(place, nil); i == len(late.bursts) {
		return // it has had all
	}
	if m := late.bursts[i]; m.Places.First <= last {
		s.ch.SendShared(m.After(int(last + 1 - m.Places.First)))
		i++
	}
	s.pace, s.next = behind, late.first+uint64(i)
	s.h.waits(s.next)
	s.catchUp()
}

// hears notes how far the loop has got.
func (h *hub) hears(m *session.Shared) {
	if p := m.Places; p != nil {
		h.seen, h.place = m.End(), p.Names[len(p.Names)-1]
	}
}

// payload is that of a message that the loop has kept.
func (h *hub) payload(number uint64) (p []byte, ok bool) {
	late := h.late.bursts
	i := sort.Search(len(late), func(i int) bool { return late[i].End() > number })
	if i == len(late) || late[i].Places.First > number {
		return nil, false
	}
	return late[i].Messages[number-late[i].Places.First].Payload, true
}

// interrupted says that the feed has a hole here: the back end was away.
func (s *Service) interrupted(from *flow) {
	r := s.register
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if !r.lost.IsZero() {
		r.follow(r.next, now.UnixMilli())
		p := new(parcel)
		r.name(&p.Shared, now)
		p.Places.Gap, p.Places.Away = true, now.Sub(r.lost)
		s.hand(p, from)
	} else if r.next == 0 { // the first connection: the time before it was no silence
		r.restart()
	}
	r.lost = time.Time{}
}

// away notes that the back end is.
func (r *register) away() {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.lost = time.Now()
	}
}
