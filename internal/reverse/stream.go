package reverse

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"syscall"

	"github.com/kzfast/kzfast/engine"
)

// A stream carries one client over a link. It is the [engine.Carrier] of the conn that the service uses.
type stream struct {
	link   *link
	name   *Name
	conn   *engine.Carried
	waiter *waiter // the client's waiter at the outer gateway; nil once the stream is accepted

	id         uint32
	sendWindow int32  // bytes that this side may still send
	recvWindow int32  // bytes that the peer may still send
	windowSize int32  // the limit on recvWindow plus the bytes that the service has not read
	epochStart uint32 // the link's tick at the last tuneWindow
	epochBytes int32  // bytes that the service has read since epochStart
	sentUpTo   uint64 // the link's offset after this stream's last frame

	blocked      bool // the stream is in link.blocked
	hasTurn      bool // wakeBlocked is currently letting this stream write
	peerClosed   bool // the peer has forgotten the stream, so nothing more is sent
	peerReset    bool // the peer has closed the stream with a reset
	owesReceipt  bool // the peer has offered a receipt, and has not sent it yet
	wantsReceipt bool // the peer has requested a receipt
}

type streamSet map[*stream]struct{}

const (
	minWindow = 64 << 10 // the smallest flow-control window, and the initial one on both sides
	maxWindow = 4 << 20
	// maxUpdateStep caps how many bytes of the receive window may become free before a window update is sent. For
	// smaller windows, the update is sent when half is free.
	maxUpdateStep = 512 << 10
)

// newStream adds a stream to the link. The caller sets its conn.
func (k *link) newStream(id uint32, name *Name) *stream {
	s := &stream{link: k, name: name, id: id, sendWindow: minWindow, recvWindow: minWindow, windowSize: minWindow, epochStart: k.ticks}
	k.streams[id] = s
	k.clients[name]++
	name.clients.Add(1)
	return s
}

func (s *stream) send(typ frameType, payload []byte) {
	if !s.peerClosed {
		s.link.send(frame{typ, s.id, payload})
		s.sentUpTo = s.link.replay.end()
	}
}

// linkLost ends a stream whose link has closed. A slow client can still read the data that has already arrived. It then
// sees a reset, unless the peer had finished sending.
func (s *stream) linkLost() {
	if s.conn.Unread() > 0 {
		s.conn.ReceiveReset()
	}
	if s.conn.HoldsEnd() {
		s.peerClosed, s.link.orphans[s] = true, struct{}{}
		s.conn.Writable()
	} else {
		s.conn.Fail(errTunnelLost)
	}
}

func (s *stream) handleFrame(f frame) error {
	switch f.typ {
	case typeData:
		s.recvWindow -= int32(len(f.payload))
		if s.recvWindow < 0 {
			return fmt.Errorf("the other gateway exceeded the flow control window by %d bytes", -s.recvWindow)
		}
		s.conn.Receive(f.payload)
	case typeWindowUpdate:
		if len(f.payload) >= 4 {
			s.sendWindow = int32(min(int64(s.sendWindow)+int64(binary.BigEndian.Uint32(f.payload)), 1<<30))
			s.conn.Writable()
		}
	case typeCloseWrite:
		s.conn.ReceiveEnd()
	case typeReceiptOffer, typeReceipt:
		s.owesReceipt = f.typ == typeReceiptOffer
	case typeReceiptRequest:
		s.wantsReceipt = true
	case typeClose:
		s.peerClosed, s.peerReset = true, len(f.payload) > 0 && f.payload[0] == closedByReset
		if s.peerReset {
			s.conn.ReceiveReset()
		} else {
			s.conn.ReceiveEnd()
		}
		s.conn.Writable()
	case typeReset:
		s.peerClosed = true
		s.conn.Fail(syscall.ECONNRESET)
	}
	return nil
}

// Take implements [engine.Carrier]. It sends as much of p as the window and the link allow.
func (s *stream) Take(p []byte) (n int, ok bool) {
	if s.peerClosed { // writes fail only after the service has read all that the peer sent
		return len(p), !s.conn.Finished()
	}
	k := s.link
	for n < len(p) && s.sendWindow > 0 {
		if !k.canSend() || len(k.blocked) > 0 && !s.hasTurn {
			if !s.blocked {
				s.blocked, k.blocked = true, append(k.blocked, s)
			}
			break
		}
		n += s.sendData(p[n:])
	}
	return n, true
}

// sendData sends one frame from the start of p and returns the length of its payload.
func (s *stream) sendData(p []byte) int {
	n := min(len(p), maxDataSize, int(s.sendWindow))
	s.sendWindow -= int32(n)
	s.send(typeData, p[:n])
	return n
}

// Delivered implements [engine.Carrier]. It reopens the receive window as the service reads.
func (s *stream) Delivered(n int) {
	s.epochBytes += int32(n)
	if s.epochBytes >= s.windowSize/2 {
		s.tuneWindow()
	}
	free := s.windowSize - s.recvWindow - int32(s.conn.Unread())
	if free < min(s.windowSize/2, maxUpdateStep) {
		return
	}
	s.recvWindow += free
	var increment [4]byte
	binary.BigEndian.PutUint32(increment[:], uint32(free))
	s.send(typeWindowUpdate, increment[:])
}

// tuneWindow resizes the receive window each time the service has read half of it. If that took about one round trip or
// less and the service is keeping up, the window may be the bottleneck and is doubled. It thus settles at a small
// multiple of the bandwidth-delay product. If the stream has slowed down, the window is halved.
func (s *stream) tuneWindow() {
	elapsed, roundTrip := s.link.ticks-s.epochStart, s.link.rtt.min+2 // with slack for jitter and the coarse clock
	switch {
	case elapsed <= roundTrip && s.conn.Unread() == 0:
		s.windowSize = min(2*s.windowSize, maxWindow)
	case elapsed > 3*roundTrip:
		s.windowSize = max(s.windowSize/2, minWindow)
	}
	s.epochStart, s.epochBytes = s.link.ticks, 0
}

// An rttEstimator measures the round-trip time of a connection by timing one frame at a time until its ack. It keeps
// the minimum: an average would include the queues that large windows cause, and so make the windows grow further.
type rttEstimator struct {
	min    uint32 // in ticks, rounded up; 0 before the first sample
	offset uint64 // the end of the frame being timed; 0 if none is
	sentAt uint32
}

func (e *rttEstimator) sent(offset uint64, now uint32) {
	if e.offset == 0 {
		e.offset, e.sentAt = offset, now
	}
}

func (e *rttEstimator) acked(offset uint64, now uint32) {
	if e.offset != 0 && offset >= e.offset {
		sample := now - e.sentAt + 1
		e.min, e.offset = min(cmp.Or(e.min, sample), sample), 0
	}
}

// Release implements [engine.Carrier].
func (s *stream) Release(reset bool) {
	delete(s.link.streams, s.id)
	delete(s.link.orphans, s)
	s.link.clients[s.name]--
	s.name.clients.Add(-1)
	if reset {
		s.send(typeReset, nil)
	} else {
		s.send(typeClose, nil)
	}
}

// closedByReset is the payload of a typeClose frame for a stream that was aborted. Unlike a typeReset frame, it lets
// the peer deliver its buffered data before the reset.
const closedByReset = 1

var _ engine.ResettingCarrier = (*stream)(nil)

// CloseWithReset implements [engine.ResettingCarrier].
func (s *stream) CloseWithReset() {
	s.send(typeClose, []byte{closedByReset})
	s.peerClosed = true
}

// End, Addr and Lasts implement [engine.Carrier]. A stream survives any reload, because its link can reconnect.
func (s *stream) End()                 { s.send(typeCloseWrite, nil) }
func (s *stream) Addr() netip.AddrPort { return s.name.Addr }
func (s *stream) Lasts() bool          { return true }

// Sending reports whether the peer has yet to acknowledge a frame of s.
func (s *stream) Sending() bool { return !s.peerClosed && s.sentUpTo > s.link.replay.acked }

// Offer, Request, IsRequested and Confirm implement [transport.Receipts].
func (s *stream) Offer()            { s.send(typeReceiptOffer, nil) }
func (s *stream) Request()          { s.send(typeReceiptRequest, nil) }
func (s *stream) IsRequested() bool { return s.wantsReceipt }
func (s *stream) Confirm()          { s.send(typeReceipt, nil) }

// IsPeerClosed implements [transport.Receipts].
func (s *stream) IsPeerClosed() bool { return s.peerClosed }

// HasPeerReset implements [transport.Receipts].
func (s *stream) HasPeerReset() bool { return s.peerReset }

// IsPending implements [transport.Receipts].
func (s *stream) IsPending() bool {
	if s.owesReceipt && s.peerClosed && s.conn.Finished() {
		s.conn.Fail(syscall.EPIPE)
	}
	return s.owesReceipt
}
