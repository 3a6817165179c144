package session

// HasTimedOut reports whether the gateway has ended ch because its peer was silent, or did not read.
func HasTimedOut(ch Channel) bool {
	end := ch.entry().end
	return end == ByIdling || end == BySlowness
}

// MarkWriteRefused records that the peer of s, which had sent its FIN, has answered the bytes of sender with a reset. As
// in [Entry.MarkLost], a single TLS record does not count as a loss.
func MarkWriteRefused(s *Stream, sender Channel) {
	if !s.tail.isOneRecord {
		s.MarkIncomplete()
		MarkIncomplete(sender)
	}
}
