package proxy

import (
	"errors"
	"io"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// This file carries a Close frame from one end to the other, behind the messages, and brings the answer back. An end that
// gets its own code therefore knows that all it has sent was delivered.

// ForwardClose implements [session.Pair] for both sides.
func (p *pair) ForwardClose(from session.Channel, code wsproto.Code, reason []byte) bool {
	switch {
	case p.closing || p.near == nil:
		return false
	case from == p.near:
		return p.forwardClientClose(code, reason)
	}
	p.recordEnd(code, nil)
	near, ok := p.near.(session.GracefulCloser)
	if !ok || p.clientAwaitsAnswer() || !p.isConnected() || p.mayHandOver(code, reason) {
		return false
	}
	if r, ok := near.(resumable); ok && r.IsInMessage() { // whose end it would wait for
		return false
	}
	session.BackendEnded(near, nil)
	near.CloseWrite(p.closeCode(code), string(reason))
	return true
}

// IsAwaited implements [session.Pair].
func (p *pair) IsAwaited(slow session.Channel) bool {
	if slow != p.near {
		return p.clientAwaitsAnswer()
	}
	far, ok := p.far.(*session.WebSocket)
	return ok && far.AwaitsAnswer()
}

// StillClosing implements [session.Pair].
func (p *pair) StillClosing(slow session.Channel) {
	waiting := p.near
	if slow == p.near {
		waiting = p.far
	}
	if s, ok := waiting.(*session.WebSocket); ok {
		s.ReportProgress()
	}
}

// AnswerFor implements [session.Pair].
func (p *pair) AnswerFor(slow session.Channel) {
	if slow != p.near {
		p.echoClose()
	} else if far, ok := p.far.(*session.WebSocket); ok {
		far.AnswerClose()
	}
}

func (p *pair) mayHandOver(code wsproto.Code, reason []byte) bool {
	if p.handover == nil {
		return false
	}
	info := parseCloseInfo(code, reason, nil)
	return covers(p.s.o.Handover, code, &info, p.handover.token != nil, nil)
}

// forwardClientClose reports false if the client is to be answered at once. KAAZING's clients always are.
func (p *pair) forwardClientClose(code wsproto.Code, reason []byte) bool {
	if p.vendor || !p.isConnected() && p.early == nil {
		return false
	}
	if far, ok := p.far.(*session.Stream); ok && p.isConnected() && (far.IsDatagrams() || !far.Sending()) {
		return false
	}
	if far, ok := p.far.(*session.Emulated); ok && p.isConnected() && session.WasSentNothing(far) {
		return false
	}
	p.sawEOF, p.closeFrame = true, &ending{p.codeForBackend(code), string(reason)}
	if p.isConnected() {
		p.closeBackend()
	}
	return true
}

// clientAwaitsAnswer reports whether the client has sent its Close frame, and still reads.
func (p *pair) clientAwaitsAnswer() bool {
	_, isBytes := p.near.(*session.Stream)
	return p.sawEOF && p.near != nil && !isBytes
}

// closeBackend sends the client's Close frame to a connected backend.
func (p *pair) closeBackend() {
	if !p.clientAwaitsAnswer() {
		if far, ok := p.far.(*session.Stream); ok && *p.closeFrame == resetEnding {
			far.CloseWithReset()
		}
		p.far.Close(p.closeFrame.code, p.closeFrame.reason)
		return
	}
	switch far := p.far.(type) {
	case *session.WebSocket:
		far.CloseWrite(p.closeFrame.code, p.closeFrame.reason)
	case *session.Stream:
		far.CloseWrite()
		far.SetTimeout(session.Tick)
	default:
		far.Close(p.closeFrame.code, p.closeFrame.reason)
	}
}

// answerOnceReceived answers the client when a TCP backend has acknowledged all bytes. Such a backend may never close.
func (p *pair) answerOnceReceived(far *session.Stream) {
	if far.Sending() {
		far.SetTimeout(session.Tick)
	} else {
		p.echoClose()
	}
}

// answerClient completes the client's closing handshake after its backend far has ended with code.
func (p *pair) answerClient(far session.Channel, code wsproto.Code, reason []byte) {
	forwarded := wsproto.CodeNormal
	if p.closeFrame != nil {
		forwarded = p.closeFrame.code
	}
	switch cause := far.(session.Dialed).Cause(); {
	case p.confirmsAll(code, reason, cause), isAnswerTo(forwarded, code, far) && (cause == nil || errors.Is(cause, io.EOF) || code == wsproto.CodeAbnormal):
		p.echoClose()
	case cause == nil:
		p.end(p.closeCode(code), string(reason))
	default:
		session.Loses(p.near)
		p.end(wsproto.CodeAbnormal, "")
	}
}

// confirmsAll reports whether a backend that hands over has said that it has processed every message.
func (p *pair) confirmsAll(code wsproto.Code, reason []byte, cause error) bool {
	info := parseCloseInfo(code, reason, cause)
	return p.handover != nil && info.hasCount && info.processed >= p.handover.Count()
}

// isAnswerTo reports whether the end of ch with code confirms a Close frame that it was sent. Libraries echo the code, or
// send 1000 or none. Some just close the connection.
func isAnswerTo(sent, code wsproto.Code, ch session.Channel) bool {
	if code == wsproto.CodeAbnormal {
		s, ok := ch.(*session.WebSocket)
		return ok && s.HasReceivedAll() || session.WasSentNothing(ch)
	}
	return code == sent || code == wsproto.CodeNormal || code == wsproto.CodeNoStatus
}

// echoClose gives the client its own code and reason.
func (p *pair) echoClose() {
	switch near, ok := p.near.(*session.WebSocket); {
	case ok:
		p.DropHeld()
		near.AnswerClose()
	case p.closeFrame != nil:
		p.end(p.closeFrame.code, p.closeFrame.reason)
	default:
		p.end(wsproto.CodeNormal, "")
	}
}

// answerBackend completes the closing handshake that the backend has begun, after the client has ended with closeFrame.
func (p *pair) answerBackend(far *session.WebSocket, closeFrame ending, isEcho bool) {
	p.s.remember(p)
	if isEcho {
		far.AnswerClose()
	} else {
		far.Close(closeFrame.code, closeFrame.reason)
	}
}
