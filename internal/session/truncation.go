package session

// HasTimedOut reports whether the gateway has ended ch because its peer was silent, or did not read.
func HasTimedOut(ch Channel) bool {
	end := ch.entry().end
	return end == ByIdling || end == BySlowness
}

// HasPeerGone reports whether the peer of s, which has sent its FIN, has turned out to be closed for good: it has answered
// a keepalive probe or a write with a reset, or the gateway at the other end of its tunnel has seen that.
func HasPeerGone(s *Stream) bool { return s.WasReset() || s.t.Receipts().IsPeerClosed() }

// MarkWriteRefused records that the peer of s, which had sent its FIN, has answered the bytes of sender with a reset. As
// in [Entry.MarkLost], a single TLS record does not count as a loss.
func MarkWriteRefused(s *Stream, sender Channel) {
	if !s.tail.isOneRecord {
		s.MarkIncomplete()
		MarkIncomplete(sender)
	}
}
