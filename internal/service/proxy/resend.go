package proxy

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// countSend counts the handshake on ch, which has closed, if it has failed after the backend accepted the connection.
// One that a full listen queue has dropped has reached no application.
func (p *pair) countSend(ch session.Dialed) {
	if p.state == stateDialing && ch.WasReached() && !upstream.IsDropped(causeOf(ch)) {
		p.sends = min(p.sends+1, 2)
	}
}

// mayResend reports whether the handshake may go to a backend again. A connected client that is being handed over
// keeps trying, because giving up would end its session.
func (p *pair) mayResend() bool {
	return p.handover != nil && p.handover.moved || p.s.upstreams.MayResend(p.sends > 1)
}
