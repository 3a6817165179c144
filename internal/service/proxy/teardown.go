package proxy

import (
	"cmp"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A teardown closes the two connections of a proxied session, whatever their protocols. It forwards each side's close
// to the other side, after the messages that precede it, and returns the acknowledgment:
//
//	open ──its sender closes──▶ ending ──the receiver answers──▶ delivered: the sender gets its own code
//	  └───────────────────────────┴──a side is lost or cut off──▶ failed:    the sender gets another code, 1006 or a reset
//
// Each connection only translates these states into its protocol; see [session.Channel]. A [session.CloseClock] limits
// the wait for the acknowledgment.
type teardown struct {
	p        *pair
	up, down direction   // up leads from the client to the backend, and down leads back.
	stream   *byteStream // stream is nil unless the client speaks TCP.
	// isAbandoned is set if the client disconnected before its close was acknowledged, and so cannot assume that its
	// messages arrived.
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

// hasClientClosed reports whether the client has sent a Close frame or FIN, and is still connected to receive the
// answer.
func (p *pair) hasClientClosed() bool {
	return p.end != nil && p.end.up.state == ending && p.client != nil
}

// isCutOff reports whether the client has been sent its final close, after which its messages are no longer forwarded.
func (p *pair) isCutOff() bool { return p.end != nil && p.end.up.state >= delivered }

// ForwardClose passes a Close frame or FIN received on from to the other side. It reports false if the caller has to
// answer the close itself.
func (p *pair) ForwardClose(from session.Channel, code wsproto.Code, reason []byte) bool {
	switch {
	case p.client == nil:
		return false
	case from == p.client:
		return !p.isCutOff() && p.teardown().forwardClientClose(code, reason)
	}
	return p.teardown().forwardBackendClose(code, reason)
}

// IsAwaited reports whether the other side of the session needs slow, a connection that is closing, to complete its
// close. A backend remains awaited after the gateway has acknowledged the client's close, because the client then
// assumes that its messages arrive.
func (p *pair) IsAwaited(slow session.Channel) bool {
	switch t := p.end; {
	case t == nil:
		return false
	case slow == p.client:
		return t.down.state == ending
	default:
		isWaiting := t.up.state == ending && !t.isAbandoned
		return isWaiting || t.up.state == delivered
	}
}

// StillClosing is called while the connection slow has yet to answer a forwarded Close frame. It sends a Pong to the
// opposite WebSocket, to keep that peer from timing out.
func (p *pair) StillClosing(slow session.Channel) {
	other := p.client
	if slow == p.client {
		other = p.backend
	}
	if waiting := websocket.Of(other); waiting != nil {
		waiting.ReportProgress()
	}
}

// AnswerCloseFor acknowledges a close on behalf of the connection slow, which has not answered. If data may still be
// flowing, the peer that began the close is told to keep waiting instead.
func (p *pair) AnswerCloseFor(slow session.Channel) {
	switch t := p.teardown(); {
	case slow != p.client:
		if t.stream.readsAfterClose() {
			p.StillClosing(slow)
		} else {
			t.confirmClient()
		}
		// A backend that ignores our FIN may still be processing messages, or may never close. So its connection stays
		// open, but no longer counts against the connection limit.
		if backend := streamOf(slow); backend != nil && backend.IsLingering() {
			p.lease.Idle()
		}
	case t.stream.isTransferring(), isBytes(p.backend): // A TCP backend awaits no answer, and may still be reading.
		p.StillClosing(slow)
	case t.down.frame.code == wsproto.CodeGoingAway && p.sawData: // A draining gateway accepts what the client is still sending.
		p.sawData = false
		p.StillClosing(slow)
	default:
		t.answerBackend(slow, t.down.frame)
	}
}

// DiscardBuffered stops forwarding the client's messages, discards those buffered for a backend, and cancels any dial
// or wait for one.
func (p *pair) DiscardBuffered() {
	if t := p.teardown(); t.up.state != delivered {
		t.up.state = failed
	}
	if p.early != nil {
		session.MarkIncomplete(p.client)
	}
	p.dropEarly()
	switch {
	case p.state == stateQueued:
		p.state = stateIdle
		p.lease.Release()
	case p.backend != nil && !p.isConnected():
		p.backend.Abort()
	}
}

// forwardClientClose passes the client's Close frame or FIN on to the backend. It reports false if the client is to be
// answered at once, without waiting for the backend. KAAZING's clients always are.
func (t *teardown) forwardClientClose(code wsproto.Code, reason []byte) bool {
	p, frame := t.p, closeFrame{t.p.codeForBackend(code), string(reason)}
	if isBytes(p.client) {
		frame = closeFrame{}
		p.noteClosed()
	}
	switch {
	case p.passesFINs(p.backend):
		return t.stream.forwardClientFIN()
	case p.isKaazing, !t.needsBackendForClose():
		return false
	case t.stream.isInnerEnd():
		if frame != normalFrame { // The outer gateway has cut the stream.
			t.stream.endBoth(frame)
			return true
		}
		if t.stream.fin.isSent {
			return t.stream.holdClose()
		}
	case p.isConnected() && !owesAnswer(p.backend, p.client):
		if isBytes(p.client) { // The outer gateway of a tunnel may be waiting for a delivery receipt.
			p.client.Confirm("")
		}
		return false
	}
	t.up = direction{ending, frame}
	if p.isConnected() {
		t.closeBackend()
	}
	return true
}

// needsBackendForClose reports whether the client's close has to reach a backend. A TCP client that has only sent a FIN
// may still expect a reply, so its dial goes on.
func (t *teardown) needsBackendForClose() bool {
	isDialingStream := t.stream != nil && t.p.backend != nil
	return t.p.isConnected() || t.p.early != nil || isDialingStream
}

// owesAnswer reports whether the answer to the client's close has to wait for the backend. A TCP backend has no Close
// frame, so it is waited for only while bytes are undelivered in either direction, or a reply is due.
func owesAnswer(backend, client session.Channel) bool {
	switch backend.Kind() {
	case session.KindDatagrams:
		return false
	case session.KindBytes:
		return streamOf(backend).IsUndelivered() || client.HasBacklog() || session.OwesReply(streamOf(backend))
	case session.KindEmulated:
		return !session.WasSentNothing(backend)
	}
	return true
}

// onConnected passes on the close or FIN, if any, that the client has sent while its backend was being dialed.
func (t *teardown) onConnected() {
	switch p := t.p; {
	case p.hasClientClosed() && isBytes(p.client) && websocket.Of(p.backend) != nil:
		backend := p.backend
		p.w.Loop.Post(func() { // An inner gateway makes itself known right behind its 101 response.
			if p.backend == backend && p.hasClientClosed() {
				t.closeBackend()
			}
		})
	case p.client == nil || p.hasClientClosed():
		t.closeBackend()
	case t.stream != nil && t.stream.fin.isReceived:
		t.stream.fin.isReceived = false
		if !t.stream.ForwardFIN(p.client) {
			websocket.DeclineFIN(p.client)
		}
	}
}

// closeBackend forwards the client's close to the connected backend.
func (t *teardown) closeBackend() {
	p, frame := t.p, t.up.frame
	switch {
	case !isBytes(p.backend) || frame == resetFrame:
	case frame == dismissalFrame:
		session.Dismiss(streamOf(p.backend))
		return
	case t.isKick(frame):
		frame = resetFrame
	default: // A TCP backend gets a FIN even if its WebSocket client has sent no Close frame.
		frame.code = wsproto.CodeNormal
	}
	switch code := cmp.Or(frame.code, wsproto.CodeNormal); {
	case p.client == nil && t.stream.closeAfterEarlyFIN(code):
	case p.client == nil:
		p.backend.Close(code, frame.reason)
	case t.stream.sendClientFIN():
	case isBytes(p.backend) && p.backendPaused && !t.stream.readsAfterClose() && frame != resetFrame:
		session.CloseAfterBacklog(streamOf(p.backend))
	case !p.passesFINs(p.backend):
		p.backend.CloseWrite(code, frame.reason)
	case !streamOf(p.backend).HalfClose():
		p.closeClient(wsproto.CodeNormal, "")
	default:
		p.watchHalfClosedClient()
	}
}

// forwardBackendClose passes the backend's Close frame or FIN on to the client. It reports false if the backend is to
// be answered at once, without waiting for the client.
func (t *teardown) forwardBackendClose(code wsproto.Code, reason []byte) bool {
	p := t.p
	if !p.backend.Kind().HasControlFrames() {
		if isBytes(p.backend) && t.up.state == failed && t.stream == nil { // Its bytes since the client's removal were dropped.
			p.backend.Close(resetFrame.code, resetFrame.reason)
		}
		return isBytes(p.backend) && !p.isCutOff() && p.forwardBackendFIN()
	}
	p.recordEnd(code, nil)
	canAnswer := !p.hasClientClosed() && p.isConnected() && p.client.Kind() != session.KindDatagrams
	isHandover := !p.isCutOff() && p.mayHandOver(code, reason)
	if !canAnswer || isHandover {
		return false
	}
	t.down, p.sawData = direction{ending, closeFrame{p.closeCode(code), string(reason)}}, false
	session.BackendEnded(p.client, nil)
	if isBytes(p.client) {
		return t.stream.forwardBackendClose(t.down.frame)
	}
	if reportsFailure(p.backend, t.down.frame) {
		t.reportFailure(t.down.frame)
	}
	p.client.CloseWrite(t.down.frame.code, t.down.frame.reason)
	return true
}

// onClientClosed closes the backend connection after the client has ended with frame. Messages that the client sent
// before the backend was connected are still delivered (protocol.md §8.5): the dial continues, and the backend is
// closed afterwards.
func (t *teardown) onClientClosed(client session.Channel, frame closeFrame) {
	p := t.p
	t.stream.stopChecks()
	if t.stream.passClientFailure(client, frame) || t.isUploadCut(client, frame) || t.isKick(frame) {
		frame = resetFrame
	}
	frame = t.markForced(client, frame)
	if t.up.state <= ending {
		hasLeftUnanswered := t.up.state == ending && !isBytes(client) // A TCP client expects no answer to its FIN.
		t.isAbandoned = hasLeftUnanswered || frame.code == wsproto.CodeAbnormal
		t.up.state = ending
	}
	t.up.frame = frame
	hasQueuedMessages := p.state == stateQueued && p.early != nil
	switch {
	case p.backend == nil && !hasQueuedMessages:
		p.release()
	case !p.isConnected() && p.early == nil:
		p.abandonDial()
	case !p.isConnected(): // The held messages go to the backend once it is connected.
		p.s.trackOrphan(p)
	case t.down.state == ending:
		p.s.trackOrphan(p)
		t.answerBackend(client, frame)
	default:
		p.s.trackOrphan(p)
		t.closeBackend()
	}
}

// isKick reports whether frame says that an operator has removed the client of a TCP backend, here or at a relaying member.
func (t *teardown) isKick(frame closeFrame) bool {
	return frame.reason == session.KickReason && t.stream == nil && isBytes(t.p.backend)
}

// answerBackend completes the close that the backend has begun.
func (t *teardown) answerBackend(client session.Channel, answer closeFrame) {
	switch backend := t.p.backend; {
	case t.down.state != ending || backend == nil:
	case answer == resetFrame, !answer.confirms(t.down.frame.code, client):
		t.down.state = failed
		backend.Close(answer.code, answer.reason)
	case client.IsIncomplete() && session.IsDrained(client) && t.down.frame.code != wsproto.CodeGoingAway:
		t.down.state = failed
		backend.Close(wsproto.CodeGoingAway, "")
	case client.IsIncomplete():
		t.down.state = failed
		backend.Close(wsproto.CodeAbnormal, "")
	default:
		t.down.state = delivered
		backend.Confirm(t.down.frame.reason)
	}
}

// onBackendClosed closes the client after the established backend connection has ended with the close status frame.
func (t *teardown) onBackendClosed(backend session.Dialed, frame closeFrame) {
	p, cause := t.p, backend.Cause()
	isAnswer := p.hasClientClosed() && !p.passesFINs(backend)
	if isAnswer && t.isConfirmedBy(backend, frame) {
		t.confirmClient()
		return
	}
	if isBytes(backend) && backend.IsIncomplete() {
		session.MarkIncomplete(p.client)
	}
	end, isTLSShutdown := frame, t.stream.isTLSShutdown(cause)
	if isTLSShutdown {
		t.stream.noteTLSShutdown()
	}
	switch {
	case isAnswer && cause != nil:
		if !isTLSShutdown {
			session.MarkIncomplete(p.client)
		}
		frame = closeFrame{code: wsproto.CodeAbnormal}
	case isAnswer:
		frame.code = p.closeCode(frame.code)
	case cause == nil || isHalfClosed(p, backend):
		session.BackendEnded(p.client, nil)
		frame.code = p.closeCode(frame.code)
	case isTLSShutdown:
		session.BackendEnded(p.client, nil)
		frame = p.s.endingFor(cause, true, p.isKaazing)
	default:
		p.countLoss(cause, true)
		frame = p.s.endingFor(cause, true, p.isKaazing)
		if t.stream == nil && hasFailed(backend, end) {
			t.reportFailure(frame)
		}
	}
	if t.stream != nil {
		t.stream.passBackendEnd(backend, end)
	}
	p.closeClient(frame.code, frame.reason)
}

func (t *teardown) confirmClient() {
	if p := t.p; p.hasClientClosed() {
		t.up.state = delivered
		p.DiscardBuffered()
		p.client.Confirm(t.up.frame.reason)
	}
}

// closeClient closes the client with code, without confirming its messages, and drops those that wait for a backend.
func (p *pair) closeClient(code wsproto.Code, reason string) {
	p.DiscardBuffered()
	if client := p.client; client != nil { // Close may end the client at once, which clears the pair's field.
		client.Resume()
		client.Close(code, reason)
	}
}
