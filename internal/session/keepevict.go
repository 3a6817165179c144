package session

import "github.com/kzfast/kzfast/wsproto"

// Evict begins to close c, which an upgrade cannot carry over, unless it is closing already.
func Evict(c Session) {
	if c.entry().State == StateOpen {
		c.Evict()
	}
}

// Evict implements [Session]. A byte stream has no way to say why it ends, and an orderly end would pass for that of its data.
func (s *Stream) Evict() {
	s.Abort()
	s.finish(wsproto.CodeAbnormal)
}

// IsClosing reports whether the end of the conversation has begun.
func (e *Entry) IsClosing() bool { return e.State != StateOpen }
