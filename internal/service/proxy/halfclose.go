package proxy

import (
	"errors"
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// halfClosedIdleTimeout is how long a client may stay silent after its backend has ended its direction. The backend may have
// closed altogether, which looks the same, and the client holds one of its connection slots.
const halfClosedIdleTimeout = 30 * time.Second

// SaidAll implements [session.Pair]: between two byte streams, the end of one direction is passed on while the
// other direction goes on.
func (p *pair) SaidAll(ch session.Channel) bool {
	far, ok := p.far.(*session.Stream)
	switch {
	case ch == p.near && p.early != nil && p.isQueuedStream(): // it is passed on behind the data
		p.noteClosed()
		p.sawEOF = true
		return true
	case !ok || p.closing:
		return false
	case ch != p.near && p.awaitsReset(): // only the client's socket is still needed
		p.lease.Idle()
		return p.near.(*session.Stream).CloseWrite()
	case ch != p.near:
		return p.backendHalfClosed(far)
	}
	p.sawEOF = !far.HasEOF() && (!p.isConnected() || far.CloseWrite())
	return p.sawEOF
}

// backendHalfClosed passes the end of the backend's direction on, and reports whether the client may go on sending.
func (p *pair) backendHalfClosed(far *session.Stream) bool {
	near, ok := p.near.(*session.Stream)
	if !ok || !p.isConnected() || p.sawEOF || p.handover != nil || !near.CloseWrite() {
		return false
	}
	p.countLoss(io.EOF, true)
	p.sawData = false
	far.SetTimeout(halfClosedIdleTimeout)
	return true
}

// Timeout implements [session.Pair] for a backend that has ended its direction.
func (p *pair) Timeout(far *session.Stream) {
	near, ok := p.near.(*session.Stream)
	switch {
	case p.clientAwaitsAnswer():
		p.answerOnceReceived(far)
	case ok && p.awaitsReset():
		p.checkReset(near, far)
	case !ok || !far.HasEOF():
	case p.sawData || p.nearPaused || near.Sending():
		p.sawData = false
		far.SetTimeout(halfClosedIdleTimeout)
	default:
		p.end(wsproto.CodeNormal, "")
	}
}

// isHalfClosed reports whether the client was told that the backend ch, which has failed since, sends no more.
func isHalfClosed(ch session.Channel, cause error) bool {
	far, ok := ch.(*session.Stream)
	return ok && far.HasEOF() && !errors.Is(cause, io.EOF)
}
