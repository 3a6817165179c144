package h2server

// The streams of a connection share one socket, which tells only whether the client's host has everything. Beside a busy
// stream that may never be so. A ping then shows that the frames of another stream have arrived, since it follows them.

// Sending reports whether the client may have yet to receive bytes that were written, also after the end of the response.
// It sends a ping if only that can settle the question for a later call.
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

// isSending reports whether the client's host lacks any frame, including those that the event at hand has gathered.
func (c *Conn) isSending() bool {
	hasGathered := c.w.busy == c && len(c.w.frames) > 0
	return hasGathered || c.t.Sending()
}
