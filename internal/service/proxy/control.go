package proxy

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// hasControlFrames reports whether the client speaks WebSocket, and not as one of KAAZING Gateway's libraries does.
func (p *pair) hasControlFrames() bool {
	return p.near != nil && p.near.Kind().HasControlFrames() && !p.vendor
}

// PingPeer implements [session.Pair].
func (p *pair) PingPeer(from session.Channel) session.Channel {
	if !p.isConnected() || p.isCutOff() || !p.hasControlFrames() {
		return nil
	}
	if from == p.near {
		return p.far
	}
	return p.near
}

// Forwarded implements [session.Pair].
func (p *pair) Forwarded(from session.Channel) {
	p.sawData = p.sawData || from.Kind() == session.KindBytes
	switch {
	case p.near == nil || p.far == nil || !p.isConnected():
	case from == p.near:
		p.pauseNearIfOver()
	default:
		p.pauseFarIfOver()
	}
}

// closeCode is the code for one side when the other has ended with code. p.near must still be set.
func (p *pair) closeCode(code wsproto.Code) wsproto.Code {
	if code.Sendable() || code == wsproto.CodeNoStatus && p.s.o.ForwardEmptyClose && p.hasControlFrames() {
		return code
	}
	return wsproto.CodeNormal
}

// codeForBackend is closeCode for the end of a client. One that has vanished is no normal end: its backend loses the
// connection without a Close frame too.
func (p *pair) codeForBackend(code wsproto.Code) wsproto.Code {
	if code == wsproto.CodeAbnormal {
		return code
	}
	return p.closeCode(code)
}
