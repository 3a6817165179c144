package session

import "github.com/kzfast/kzfast/wsproto"

// Evict begins to close c, which a reload cannot carry over. A byte stream has no way to say why it ends, and an orderly
// end would pass for that of its data, so it is reset.
func Evict(c Conversation) {
	if s, ok := c.(*Stream); ok && s.State == StateOpen && s.Tally.Carrier == Raw {
		s.Abort()
		s.finish(wsproto.CodeAbnormal)
	} else if c.entry().State == StateOpen {
		c.Close(wsproto.CodeServiceRestart, "")
	}
}

// EvictNow is Evict without waiting for the Close frame of a WebSocket's client: the service is told at once.
func EvictNow(c Conversation) {
	Evict(c)
	if s, ok := c.(*WebSocket); ok {
		s.finish(wsproto.CodeServiceRestart, nil, nil)
		s.t.Close()
	}
}

// IsClosing reports whether the end of the conversation has begun.
func (e *Entry) IsClosing() bool { return e.State != StateOpen }

// IsRequest reports whether c is an HTTP request that has not been upgraded.
func IsRequest(c Conversation) bool { return endsItself(c) }
