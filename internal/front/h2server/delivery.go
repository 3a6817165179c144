package h2server

// The streams of a connection share one socket, which can only report whether the client's host has received
// everything. Next to a busy stream that may never happen. A quiet stream therefore sends a PING after its frames: the
// acknowledgment proves that those frames have arrived.

// Sending reports whether bytes written to the stream may not have reached the client yet, even after the response has
// ended. If only a PING can tell, Sending sends one, and a later call uses the acknowledgment.
func (s *Stream) Sending() bool {
	c := s.c
	switch {
	case c.ended, s.closeErr != nil:
		return false
	case s.out.len() > 0:
		return true
	case s.confirmingProbe <= c.probesAcked:
		return false
	case !c.isSending():
		s.confirmingProbe = 0
		return false
	}
	isProbing := c.probesSent > c.probesAcked
	if c.lastWriter != s.id && !isProbing {
		c.sendProbe()
	}
	return true
}

// isSending reports whether any frame has yet to reach the client's host, including frames batched by the current
// event.
func (c *Conn) isSending() bool {
	hasGathered := c.w.currentConn == c && len(c.w.frames) > 0
	return hasGathered || c.t.Sending()
}
