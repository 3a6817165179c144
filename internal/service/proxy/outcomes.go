package proxy

import (
	"errors"
	"io"

	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/wsproto"
)

// A balanced service tells the balancers whether its clients get going; see package outcomes.

// recordStart follows the connection of a new client's backend.
func (p *pair) recordStart() {
	if p.handover == nil || !p.handover.moved {
		p.ticket = p.s.o.Outcomes.Start()
	}
}

// recordEnd follows the backend's Close frame, or the end of its connection for cause.
func (p *pair) recordEnd(code wsproto.Code, cause error) {
	ticket := p.ticket
	if p.ticket = 0; ticket == 0 || p.near == nil || p.hasClientClosed() || p.isCutOff() {
		return
	}
	hasReplied := errors.Is(cause, io.EOF) && p.sawData && code != wsproto.CodeAbnormal // a TCP backend has ended in order
	if cause != nil && !hasReplied {
		code = wsproto.CodeAbnormal
	}
	p.s.o.Outcomes.End(ticket, uint16(code), clock()-p.began)
}

// recordDeparture follows a client that has left. After a wait, it has probably given up on its backend.
func (p *pair) recordDeparture() {
	if (p.state == stateQueued || p.state == stateDialing) && !p.isCutOff() && (p.hasWaited || clock()-p.began >= outcomes.Tick) {
		p.s.o.Outcomes.Refuse()
	}
}
