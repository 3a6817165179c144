package proxy

import "github.com/kzfast/kzfast/internal/session"

// Destination implements [session.Pair] for a pair of byte streams. A handover has to see what it may replay.
func (p *pair) Destination(from *session.Stream) *session.Stream {
	near, nearOK := p.near.(*session.Stream)
	far, farOK := p.far.(*session.Stream)
	switch {
	case !nearOK || !farOK || !p.isConnected() || p.closing || p.handover != nil:
		return nil
	case from == near:
		return far
	}
	return near
}
