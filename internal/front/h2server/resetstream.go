package h2server

import "github.com/kzfast/kzfast/internal/httpproto/http2"

// ResetStream implements [session.Transport], for a handler that forwards a backend's reset. Frames that the client
// already has in flight do not count as abuse. On a stream of small messages there can be thousands.
func (s *Stream) ResetStream(code uint32) bool {
	if c := s.c; !s.hasEnded() && s.request == requestOpen && len(c.lingering) < maxStreams {
		c.lingering = append(c.lingering, lingering{s.id, c.after(lingerTime)})
		c.wake(c.lingering[0].resetAt)
	}
	s.reset(http2.Code(code))
	return true
}
