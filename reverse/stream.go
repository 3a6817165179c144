package reverse

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"syscall"

	"github.com/kzfast/kzfast/engine"
)

// A stream is one client of a link, and the [engine.Carrier] of its conn. The peer sends no more than it has credit for,
// so that a client who does not read holds up nobody else.
type stream struct {
	link   *link
	name   *Name
	conn   *engine.Carried
	caller *caller // outside, until the inner gateway has answered

	id      uint32
	credit  int32  // bytes that we may send
	room    int32  // bytes that the peer may
	window  int32  // what room and the bytes that the conn has not read may be together
	granted uint32 // the link's beat of our last credit
	logEnd  uint64 // where our last frame ends among the bytes that the link has sent

	blocked bool // it is in the link's list
	hasTurn bool // it was the first there
	gone    bool // the peer reads no more, and wants to hear nothing of it
}

// The window of a stream, in bytes. It grows while it is what limits the stream.
const (
	leastWindow = 64 << 10
	mostWindow  = 4 << 20
)

// add makes a stream of the link, which has yet to get its conn.
func (k *link) add(id uint32, name *Name) *stream {
	s := &stream{link: k, name: name, id: id, credit: leastWindow, room: leastWindow, window: leastWindow, granted: k.beats}
	k.streams[id] = s
	k.clients[name]++
	name.clients.Add(1)
	return s
}

// remove takes it out again.
func (s *stream) remove() {
	delete(s.link.streams, s.id)
	s.link.clients[s.name]--
	s.name.clients.Add(-1)
}

func (s *stream) say(k kind, payload []byte) {
	if !s.gone {
		s.link.send(frame{k, s.id, payload})
		s.logEnd = s.link.acked + uint64(len(s.link.log)-s.link.head)
	}
}

// Sending reports whether the other gateway has yet to acknowledge a frame of s.
func (s *stream) Sending() bool { return !s.gone && s.logEnd > s.link.acked }

// lose ends a stream whose link is over. A slow client still gets what has arrived whole.
func (s *stream) lose() {
	if s.conn.HoldsEnd() {
		s.gone = true
		s.conn.Writable()
	} else {
		s.conn.Fail(errLost)
	}
}

// heard takes a frame of the peer.
func (s *stream) heard(f frame) error {
	switch f.kind {
	case kindData:
		if s.room -= int32(len(f.payload)); s.room < 0 {
			return fmt.Errorf("the other gateway sends %d bytes more than it may", -s.room)
		}
		s.conn.Receive(f.payload)
	case kindCredit:
		if len(f.payload) >= 4 {
			s.credit = int32(min(int64(s.credit)+int64(binary.BigEndian.Uint32(f.payload)), 1<<30))
			s.conn.Writable()
		}
	case kindEnd:
		s.conn.ReceiveEnd()
	case kindGone:
		s.gone = true
		s.conn.ReceiveEnd()
		s.conn.Writable()
	case kindReset:
		s.gone = true
		s.conn.Fail(syscall.ECONNRESET)
	}
	return nil
}

// Take implements [engine.Carrier].
func (s *stream) Take(p []byte) (n int, ok bool) {
	if s.gone { // what it has said is read first
		return len(p), !s.conn.Finished()
	}
	k := s.link
	for n < len(p) && s.credit > 0 {
		if !k.hasRoom() || len(k.blocked) > 0 && !s.hasTurn {
			if !s.blocked {
				s.blocked, k.blocked = true, append(k.blocked, s)
			}
			break
		}
		n += s.write(p[n:])
	}
	return n, true
}

// write sends one frame of p, and returns its length.
func (s *stream) write(p []byte) int {
	n := min(len(p), maxData, int(s.credit))
	s.credit -= int32(n)
	s.say(kindData, p[:n])
	return n
}

// Delivered implements [engine.Carrier]: the peer gets credit when half of the window is used.
func (s *stream) Delivered(int) {
	unread := int32(s.conn.Unread())
	if s.room+unread > s.window/2 {
		return
	}
	switch beats := s.link.beats - s.granted; {
	case beats <= 3 && unread == 0:
		s.window = min(2*s.window, mostWindow)
	case beats > 10:
		s.window = max(s.window/2, leastWindow)
	}
	more := s.window - s.room - unread
	s.room, s.granted = s.room+more, s.link.beats
	var count [4]byte
	binary.BigEndian.PutUint32(count[:], uint32(more))
	s.say(kindCredit, count[:])
}

// End implements [engine.Carrier].
func (s *stream) End() { s.say(kindEnd, nil) }

// Release implements [engine.Carrier].
func (s *stream) Release(reset bool) {
	if s.remove(); reset {
		s.say(kindReset, nil)
	} else {
		s.say(kindGone, nil)
	}
}

// Addr implements [engine.Carrier].
func (s *stream) Addr() netip.AddrPort { return s.name.Addr }

// Lasts implements [engine.Carrier]: a link whose connection cannot go on gets another.
func (s *stream) Lasts() bool { return true }
