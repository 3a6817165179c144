package proxy

import (
	"errors"
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// This file handles TCP half-closes: a FIN is forwarded to the other side, while data keeps flowing in the opposite
// direction.

const (
	// halfCloseInterval is the time between the checks of a half-closed stream. The peer that has sent the FIN may have
	// closed for good, which shows only when a keepalive probe fails.
	halfCloseInterval = 30 * time.Second
	// halfClosedIdleTimeout is how long a half-closed stream may be silent. It is the last resort for peers that no
	// probe reaches, such as those behind a Unix socket.
	halfClosedIdleTimeout = time.Hour
)

func isBytes(ch session.Channel) bool { return ch != nil && ch.Kind() == session.KindBytes }

// streamOf returns ch as a stream of bytes or datagrams, or nil.
func streamOf(ch session.Channel) *session.Stream {
	s, _ := ch.(*session.Stream)
	return s
}

// passesFINs reports whether both the client and the backend speak TCP, so that a FIN is forwarded as a half-close.
func (p *pair) passesFINs(backend session.Channel) bool {
	return isBytes(p.client) && isBytes(backend) && !streamOf(p.client).AwaitsAnswer()
}

// forwardClientFIN passes the client's FIN on, and reports whether the backend may go on sending.
func (s *byteStream) forwardClientFIN() bool {
	p, backend := s.p, streamOf(s.p.backend)
	if backend.HasEOF() {
		return false
	}
	if p.isConnected() && (sideOf(s, backend).passDismissal(streamOf(p.client)) || !backend.HalfClose()) {
		return false
	}
	p.end.up.state = ending
	p.watchHalfClosedClient()
	sideOf(s, backend).expectDismissal()
	return true
}

// forwardBackendFIN passes a TCP backend's FIN on, and reports whether the client may go on sending.
func (p *pair) forwardBackendFIN() bool {
	if !p.passesFINs(p.backend) {
		return p.end.stream.sendBackendFIN() || p.holdBackendFIN() || p.end.closeForBackendFIN()
	}
	client := streamOf(p.client)
	if p.awaitsReset() { // The backend's slot is free; the pair stays only to see whether the client resets.
		p.lease.Idle()
		return client.HalfClose()
	}
	if !p.isConnected() || p.hasClientClosed() {
		return false
	}
	if sideOf(p.end.stream, client).passDismissal(streamOf(p.backend)) || !client.HalfClose() {
		return false
	}
	p.countLoss(io.EOF, true)
	p.sawData = false
	streamOf(p.backend).SetTimeout(halfCloseInterval)
	sideOf(p.end.stream, client).expectDismissal()
	return true
}

// watchHalfClosedClient polls for the end of a client that has sent its FIN. It is not read from any more, so nothing
// else would notice that its keepalive probes have failed while the backend is silent.
func (p *pair) watchHalfClosedClient() {
	if p.hasClientClosed() && p.isConnected() && !p.awaitsReset() {
		streamOf(p.backend).SetTimeout(halfCloseInterval)
	}
}

// holdBackendFIN reports whether to delay passing the backend's FIN to a WebSocket client whose data is still queued,
// and if so sets a timer to check again. The client could mistake an early Close frame for a confirmation of delivery.
func (p *pair) holdBackendFIN() bool {
	if !p.hasControlFrames() {
		return false
	}
	isBehind := p.clientPaused || session.IsBehind(p.backend.Connection())
	if isBehind {
		streamOf(p.backend).SetTimeout(session.Tick)
	}
	return isBehind
}

// closeForBackendFIN sends the client a Close frame for the FIN of its TCP backend, and reports whether it did. The
// backend may only have half-closed, so client messages are forwarded until the client's own Close frame arrives.
func (t *teardown) closeForBackendFIN() bool {
	p := t.p
	kind := p.client.Kind()
	isPlain := (kind.HasControlFrames() || kind == session.KindEmulated) && p.handover == nil && t.stream == nil
	if !isPlain || !p.isConnected() || p.hasClientClosed() {
		return false
	}
	p.recordEnd(wsproto.CodeNormal, io.EOF)
	p.countLoss(io.EOF, true)
	p.lease.Idle()
	t.down = direction{ending, p.s.endingFor(io.EOF, true, p.isKaazing)}
	if p.backend.Connection().Receipts().HasPeerReset() { // The inner gateway has cut the stream, and forwards nothing more.
		t.down.frame = closeFrame{code: wsproto.CodeGoingAway}
	}
	p.client.CloseWrite(t.down.frame.code, t.down.frame.reason)
	return true
}

// Timeout handles the timer of the backend connection while one side is half-closed. It retries a delayed FIN, checks
// whether the client has reset its connection, and ends a stream that is abandoned after the backend's FIN.
func (p *pair) Timeout(backend *session.Stream) {
	switch client := streamOf(p.client); {
	case client == nil && backend.HasEOF():
		backend.EOF()
	case client == nil:
	case p.awaitsReset():
		p.checkReset(client, backend)
	case p.hasClientClosed() && session.HasPeerGone(client):
		client.Abort()
		backend.Cut(true)
	case !backend.HasEOF():
		p.watchHalfClosedClient()
	case p.isCutOff():
	case session.HasPeerGone(backend):
		p.end.stream.judgeEarlyFIN(true)
		if sideOf(p.end.stream, client).needsDismissal() {
			client.Cut(true)
		}
		backend.Abort()
	case p.end.stream.checkSilence():
		p.end.stream.endBoth(normalFrame)
	default:
		backend.SetTimeout(halfCloseInterval)
	}
}

// checkSilence is called each halfCloseInterval, and reports whether a half-closed stream has timed out. A silent stream
// stops counting against the backend's connection limit long before that.
func (s *byteStream) checkSilence() (hasTimedOut bool) {
	p := s.p
	if p.sawData || p.client.Connection().Sending() || p.backend.Connection().Sending() {
		p.sawData, s.silentChecks = false, 0
		return false
	}
	p.lease.Idle()
	s.silentChecks++
	return time.Duration(s.silentChecks)*halfCloseInterval >= halfClosedIdleTimeout
}

// isHalfClosed reports whether the backend connection ended after a half-close, which does not count as a lost backend.
func isHalfClosed(p *pair, backend session.Dialed) bool {
	if s := p.end.stream; s != nil && s.fin.isSent && isBytes(backend) {
		return true
	}
	if errors.Is(backend.Cause(), io.EOF) {
		return p.hasClientClosed()
	}
	wasPassedOn := isBytes(p.client) || p.end.down.state != open
	return wasPassedOn && isBytes(backend) && backend.Connection().HasEOF()
}

// isUploadCut reports whether a client with messages, which has ended with frame, may have had more for its TCP backend:
// it has disconnected in the middle of a message, its connection has failed, or one of our timeouts has ended it. A FIN
// would make the truncated stream look complete.
func (t *teardown) isUploadCut(client session.Channel, frame closeFrame) bool {
	backend, ws := t.p.backend, websocket.Of(client)
	switch {
	case !isBytes(backend) || streamOf(client) != nil:
		return false
	case ws != nil && ws.IsReceiving():
		return true
	case t.down.state == ending:
		return frame.code == wsproto.CodeAbnormal && (ws == nil || !ws.HasReceivedAll())
	}
	conn := client.Connection()
	isLost := frame.code == wsproto.CodeAbnormal && (conn == nil || !conn.HasEOF())
	hasUpload := !session.WasSentNothing(backend)
	return t.up.state == open && (isLost && (hasUpload || !session.WasSentNothing(client)) || hasUpload && session.HasTimedOut(client))
}
