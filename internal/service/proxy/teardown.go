package proxy

import (
	"cmp"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A teardown ends a pair, whatever its two sides are. It carries the end of each direction to the other side, behind the
// messages, and brings the answer back:
//
//	open ──its sender closes──▶ ending ──the receiver answers──▶ delivered: the sender gets its own code
//	  └───────────────────────────┴──a side is lost or cut off──▶ failed:    the sender gets another code, 1006 or a reset
//
// A side only translates that into its protocol; see [session.Channel]. A [session.CloseClock] limits the wait for an answer.
type teardown struct {
	p        *pair
	up, down direction   // up leads from the client to the backend, and down leads back.
	stream   *byteStream // stream is nil unless the client speaks TCP.
	// isAbandoned is set if the client disconnected before its close was acknowledged, and so cannot assume that its messages
	// arrived.
	isAbandoned bool
}

// A direction is the closing state of one half of a proxied session: client to backend, or backend to client.
type direction struct {
	state directionState
	frame closeFrame // The Close frame with which the sender has ended the direction. It is zero for a FIN.
}

type directionState uint8

const (
	open directionState = iota
	ending
	delivered
	failed
)

// teardown returns the teardown of p, and allocates it on first use, so that an open WebSocket does not pay for it.
func (p *pair) teardown() *teardown {
	if p.end == nil {
		p.end = &teardown{p: p}
	}
	return p.end
}

// hasClientClosed reports whether the client has sent a Close frame or FIN, and is still connected to receive the answer.
func (p *pair) hasClientClosed() bool {
	return p.end != nil && p.end.up.state == ending && p.near != nil
}

// isCutOff reports whether the client has been sent its final close, after which its messages are no longer forwarded.
func (p *pair) isCutOff() bool { return p.end != nil && p.end.up.state >= delivered }

// ForwardClose passes a Close frame or FIN received on from to the other side. It reports false if the caller has to
// answer the close itself.
func (p *pair) ForwardClose(from session.Channel, code wsproto.Code, reason []byte) bool {
	switch {
	case p.near == nil:
		return false
	case from == p.near:
		return !p.isCutOff() && p.teardown().forwardClientClose(code, reason)
	}
	return p.teardown().forwardBackendClose(code, reason)
}

// IsAwaited reports whether the other side of the session depends on the connection slow completing its close. A backend
// remains awaited after the gateway has acknowledged the client's close, because the client then assumes that its messages
// arrive.
func (p *pair) IsAwaited(slow session.Channel) bool {
	switch t := p.end; {
	case t == nil:
		return false
	case slow == p.near:
		return t.down.state == ending
	default:
		isWaiting := t.up.state == ending && !t.isAbandoned
		return isWaiting || t.up.state == delivered
	}
}

// StillClosing is called while the connection slow has yet to answer a forwarded Close frame. It sends a Pong to the
// opposite WebSocket, to keep that peer from timing out.
func (p *pair) StillClosing(slow session.Channel) {
	other := p.near
	if slow == p.near {
		other = p.far
	}
	if waiting := websocket.Of(other); waiting != nil {
		waiting.ReportProgress()
	}
}

// AnswerCloseFor acknowledges a close on behalf of the connection slow, which has not answered. If data may still be
// flowing, the peer that began the close is told to keep waiting instead.
func (p *pair) AnswerCloseFor(slow session.Channel) {
	switch t := p.teardown(); {
	case slow != p.near:
		if t.stream.passesHalfClose() {
			p.StillClosing(slow)
		} else {
			t.confirmClient()
		}
		// A backend that ignores our FIN may still be processing messages, or may never close. So its connection stays open, but
		// no longer counts against the connection limit.
		if far := streamOf(slow); far != nil && far.IsLingering() {
			p.lease.Idle()
		}
	case t.stream.isTransferring():
		p.StillClosing(slow)
	case t.down.frame.code == wsproto.CodeGoingAway && p.sawData: // A draining gateway accepts what the client is still sending.
		p.sawData = false
		p.StillClosing(slow)
	default:
		t.answerBackend(slow, t.down.frame)
	}
}

// DiscardBuffered stops forwarding the client's messages, discards those buffered for a backend, and cancels any dial or wait for
// one.
func (p *pair) DiscardBuffered() {
	if t := p.teardown(); t.up.state != delivered {
		t.up.state = failed
	}
	if p.early != nil {
		session.MarkIncomplete(p.near)
	}
	p.dropEarly()
	switch {
	case p.state == stateQueued:
		p.state = stateIdle
		p.lease.Release()
	case p.far != nil && !p.isConnected():
		p.far.Abort()
	}
}

// forwardClientClose passes the client's Close frame or FIN on to the backend. It reports false if the client is to be
// answered at once, without waiting for the backend. KAAZING's clients always are.
func (t *teardown) forwardClientClose(code wsproto.Code, reason []byte) bool {
	p, frame := t.p, closeFrame{t.p.codeForBackend(code), string(reason)}
	if isBytes(p.near) {
		frame = closeFrame{}
		p.noteClosed()
	}
	switch {
	case p.passesFINs(p.far):
		return t.stream.forwardClientFIN()
	case p.vendor, !t.needsBackendForClose():
		return false
	case t.stream.isInnerEnd():
		if frame != normalFrame { // The outer gateway has cut the stream.
			t.stream.endBoth(frame)
			return true
		}
	case p.isConnected() && !owesAnswer(p.far, p.near):
		if isBytes(p.near) { // The outer gateway of a tunnel may be waiting for a delivery receipt.
			p.near.Confirm("")
		}
		return false
	}
	t.stream.noteClientClose()
	t.up = direction{ending, frame}
	if p.isConnected() {
		t.closeBackend()
	}
	return true
}

// needsBackendForClose reports whether the client's close has to reach a backend. A TCP client that has only sent a FIN may
// still expect a reply, so its dial goes on.
func (t *teardown) needsBackendForClose() bool {
	isDialingStream := t.stream != nil && t.p.far != nil
	return t.p.isConnected() || t.p.early != nil || isDialingStream
}

// owesAnswer reports whether the answer to the client's close has to wait for the backend. A TCP backend has no Close
// frame, so it is waited for only while bytes are undelivered in either direction.
func owesAnswer(far, near session.Channel) bool {
	switch far.Kind() {
	case session.KindDatagrams:
		return false
	case session.KindBytes:
		return streamOf(far).IsUndelivered() || near.HasBacklog()
	case session.KindEmulated:
		return !session.WasSentNothing(far)
	}
	return true
}

// closeBackend forwards the client's close to the connected backend.
func (t *teardown) closeBackend() {
	p, frame := t.p, t.up.frame
	if isBytes(p.far) && frame != resetFrame { // A TCP backend gets a FIN even if its WebSocket client was lost.
		frame.code = wsproto.CodeNormal
	}
	switch code := cmp.Or(frame.code, wsproto.CodeNormal); {
	case p.near == nil:
		p.far.Close(code, frame.reason)
	case !p.passesFINs(p.far):
		p.far.CloseWrite(code, frame.reason)
	case !streamOf(p.far).HalfClose():
		p.closeClient(wsproto.CodeNormal, "")
	default:
		p.watchHalfClosedClient()
	}
}

// forwardBackendClose passes the backend's Close frame or FIN on to the client. It reports false if the backend is to be
// answered at once, without waiting for the client.
func (t *teardown) forwardBackendClose(code wsproto.Code, reason []byte) bool {
	p := t.p
	if !p.far.Kind().HasControlFrames() {
		return isBytes(p.far) && !p.isCutOff() && p.forwardBackendFIN()
	}
	p.recordEnd(code, nil)
	canAnswer := !p.hasClientClosed() && p.isConnected() && p.near.Kind() != session.KindDatagrams
	isHandover := !p.isCutOff() && p.mayHandOver(code, reason)
	if !canAnswer || isHandover {
		return false
	}
	t.down, p.sawData = direction{ending, closeFrame{p.closeCode(code), string(reason)}}, false
	session.BackendEnded(p.near, nil)
	if isBytes(p.near) {
		return t.stream.forwardBackendClose(t.down.frame)
	}
	if reportsFailure(p.far, t.down.frame) {
		t.reportFailure(t.down.frame)
	}
	p.near.CloseWrite(t.down.frame.code, t.down.frame.reason)
	return true
}

// onClientClosed closes the backend connection after the client has ended with frame. Messages that the client sent
// before the backend was connected are still delivered (protocol.md §8.5): the dial continues, and the backend is
// closed afterwards.
func (t *teardown) onClientClosed(near session.Channel, frame closeFrame) {
	p := t.p
	if t.stream.passClientFailure(near, frame) || isCutInMessage(near, p.far) {
		frame = resetFrame
	}
	frame = t.markForced(near, frame)
	if t.up.state <= ending {
		hasLeftUnanswered := t.up.state == ending && !isBytes(near) // A TCP client expects no answer to its FIN.
		t.isAbandoned = hasLeftUnanswered || frame.code == wsproto.CodeAbnormal
		t.up.state = ending
	}
	t.up.frame = frame
	hasQueuedMessages := p.state == stateQueued && p.early != nil
	switch {
	case p.far == nil && !hasQueuedMessages:
		p.release()
	case !p.isConnected() && p.early == nil:
		p.abandonDial()
	case !p.isConnected(): // The held messages go to the backend once it is connected.
		p.s.remember(p)
	case t.down.state == ending:
		p.s.remember(p)
		t.answerBackend(near, frame)
	default:
		p.s.remember(p)
		t.closeBackend()
	}
}

// answerBackend completes the close that the backend has begun.
func (t *teardown) answerBackend(near session.Channel, answer closeFrame) {
	switch far := t.p.far; {
	case t.down.state != ending || far == nil:
	case !answer.confirms(t.down.frame.code, near):
		t.down.state = failed
		far.Close(answer.code, answer.reason)
	case near.IsIncomplete() && session.IsDrained(near) && t.down.frame.code != wsproto.CodeGoingAway:
		t.down.state = failed
		far.Close(wsproto.CodeGoingAway, "")
	case near.IsIncomplete():
		t.down.state = failed
		far.Close(wsproto.CodeAbnormal, "")
	default:
		t.down.state = delivered
		far.Confirm(t.down.frame.reason)
	}
}

// onBackendClosed closes the client after the established backend connection has ended with the close status frame.
func (t *teardown) onBackendClosed(far session.Dialed, frame closeFrame) {
	p, cause := t.p, far.Cause()
	isAnswer := p.hasClientClosed() && !p.passesFINs(far)
	if isAnswer && t.isConfirmedBy(far, frame) {
		t.confirmClient()
		return
	}
	if isBytes(far) && far.IsIncomplete() {
		session.MarkIncomplete(p.near)
	}
	end, isTLSShutdown := frame, t.stream.isTLSShutdown(cause)
	switch {
	case isAnswer && cause != nil:
		if !isTLSShutdown {
			session.MarkIncomplete(p.near)
		}
		frame = closeFrame{code: wsproto.CodeAbnormal}
	case isAnswer:
		frame.code = p.closeCode(frame.code)
	case cause == nil || isHalfClosed(p, far):
		session.BackendEnded(p.near, nil)
		frame.code = p.closeCode(frame.code)
	case isTLSShutdown:
		session.BackendEnded(p.near, nil)
		frame = p.s.endingFor(cause, true, p.vendor)
	default:
		p.countLoss(cause, true)
		frame = p.s.endingFor(cause, true, p.vendor)
		if t.stream == nil && hasFailed(far, end) {
			t.reportFailure(frame)
		}
	}
	if t.stream != nil {
		t.stream.passBackendEnd(far, end)
	}
	p.closeClient(frame.code, frame.reason)
}

func (t *teardown) confirmClient() {
	if p := t.p; p.hasClientClosed() {
		t.up.state = delivered
		p.DiscardBuffered()
		p.near.Confirm(t.up.frame.reason)
	}
}

// closeClient closes the client with code, without confirming its messages, and drops those that wait for a backend.
func (p *pair) closeClient(code wsproto.Code, reason string) {
	p.DiscardBuffered()
	if near := p.near; near != nil { // Close may end the client at once, which clears the pair's field.
		near.Resume()
		near.Close(code, reason)
	}
}
