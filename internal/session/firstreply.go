package session

import "time"

// WaitedForFirstReply returns the age of a conversation whose client has sent about one login, has got nothing, and has
// left. It returns 0 for any other.
func WaitedForFirstReply(client any) time.Duration {
	const closeFrameBytes, maxLoginBytes = 8, 8 << 10 // an upgraded connection counts its Close frames too
	e := entryOf(client)
	if e == nil {
		return 0
	}
	hasSent := e.In.Messages > 0 || e.In.Bytes > closeFrameBytes
	hasReply := !e.Out.IsEmpty() || e.Out.Volume().Bytes > closeFrameBytes
	if !hasSent || hasReply || e.In.Bytes > maxLoginBytes || e.end != notEnded && e.end != ByClient && e.end != ByFault {
		return 0
	}
	return e.Age()
}
