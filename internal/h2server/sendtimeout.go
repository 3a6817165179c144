package h2server

import (
	"encoding/binary"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// The send timeout is for a client that does not read a stream. On a slow link a stream may get nowhere for much longer,
// through no fault of its reader: it waits for its turn at the connection's window, or its own window stays shut because
// its last frames are still in a buffer on the way. A ping tells the latter from a reader that has stopped, since its
// acknowledgment proves that all earlier frames have arrived.

// A sendProbe is the ping that a stream has sent to find out whether its frames have arrived.
type sendProbe struct {
	ping    uint32 // its number; 0 before it is sent
	wasLate bool   // it was not acknowledged in time, so the frames may have only just arrived
}

// probePrefix begins the payload of such a ping, and its number follows.
const probePrefix = "sent"

// restartSendTimeout gives the client the whole send timeout to take more of what is queued.
func (s *Stream) restartSendTimeout() {
	s.probe = sendProbe{}
	s.armSendTimeout(s.c.options.SendTimeout)
}

func (s *Stream) armSendTimeout(d time.Duration) {
	s.sendDeadline = time.Time{}
	if d > 0 && s.out.len() > 0 {
		s.sendDeadline = s.c.after(d)
		s.c.wake(s.sendDeadline)
	}
}

// sendTimedOut resets a stream whose client keeps its window shut. While the socket is the bottleneck, the socket's own
// send timeout decides.
func (s *Stream) sendTimedOut() {
	c, timeout := s.c, s.c.options.SendTimeout
	isMoving := c.w.loop.RunTime().Sub(c.creditAt) < timeout || c.t.Over() || c.t.Sending()
	switch {
	case s.sendWindow > 0 && isMoving, s.isInSocket():
		s.restartSendTimeout()
	case s.probe.ping == 0 && isMoving:
		s.probe.ping = c.sendProbe()
		s.armSendTimeout(timeout / 4)
	case s.probe.ping > c.probesAcked && isMoving:
		s.probe.wasLate = true
		s.armSendTimeout(timeout / 4)
	case s.probe.wasLate && s.probe.ping <= c.probesAcked:
		s.probe.wasLate = false
		s.armSendTimeout(timeout)
	default:
		if report := c.options.OnSendTimeout; report != nil {
			report(c.t)
		}
		s.closeErr = errSlow
		s.reset(http2.Cancel)
	}
}

// sendProbe sends a ping, and returns its number.
func (c *Conn) sendProbe() uint32 {
	c.probesSent++
	out := append(http2.Header{Length: 8, Type: http2.Ping}.Append(c.buffer()), probePrefix...)
	c.wrote(binary.BigEndian.AppendUint32(out, c.probesSent))
	return c.probesSent
}

// onPingAck takes the payload of an acknowledged ping.
func (c *Conn) onPingAck(payload []byte) {
	if n := binary.BigEndian.Uint32(payload[len(probePrefix):]); string(payload[:len(probePrefix)]) == probePrefix && n <= c.probesSent && n > c.probesAcked {
		c.probesAcked, c.creditAt = n, c.w.loop.RunTime()
	}
}
