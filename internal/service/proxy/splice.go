package proxy

import "github.com/kzfast/kzfast/internal/session"

// Destination implements [session.Pair] for a pair of byte streams. A handover has to see what it may replay.
func (p *pair) Destination(from *session.Stream) *session.Stream {
	near, far := streamOf(p.near), streamOf(p.far)
	switch {
	case near == nil || far == nil || !p.isConnected() || p.isCutOff() || p.handover != nil:
		return nil
	case from == near:
		return far
	}
	return near
}
