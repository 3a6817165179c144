package h2server

import (
	"encoding/binary"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// The send timeout detects a client that has stopped reading a stream. On a slow link, a stream may make no progress
// for much longer although its reader is healthy: it waits for its share of the connection's window, or its own window
// stays closed because its last frames are still in a network buffer. A PING distinguishes the second case from a
// stopped reader, since its acknowledgment proves that all earlier frames have arrived.

// A sendProbe is the PING that a stream has sent to find out whether its frames have reached the client.
type sendProbe struct {
	ping    uint32 // sequence number of the PING; 0 before it is sent
	wasLate bool   // the acknowledgment was late, so the frames may have only just arrived
}

// probePrefix starts the payload of a [sendProbe]. The sequence number follows it.
const probePrefix = "sent"

// restartSendTimeout gives the client a full send timeout to read more of the queued data.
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

// sendTimedOut resets a stream whose client keeps its window closed. While the socket is the bottleneck, the socket's
// own send timeout applies instead.
func (s *Stream) sendTimedOut() {
	c, timeout := s.c, s.c.options.SendTimeout
	isMoving := c.w.loop.RunTime().Sub(c.creditAt) < timeout || c.t.Congested() || c.t.Sending()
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

// onPingAck handles the payload of a PING acknowledgment.
func (c *Conn) onPingAck(payload []byte) {
	if n := binary.BigEndian.Uint32(payload[len(probePrefix):]); string(payload[:len(probePrefix)]) == probePrefix && n <= c.probesSent && n > c.probesAcked {
		c.probesAcked, c.creditAt = n, c.w.loop.RunTime()
	}
}
