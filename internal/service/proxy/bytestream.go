package proxy

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A byteStream is the state of a proxied session whose client speaks raw TCP, either to this gateway or to another
// gateway in front of it. Such a stream has no message boundaries, so the gateway cannot tell whether it is complete.
// It follows three rules:
//
//  1. Each peer's bytes are forwarded in order, followed by its FIN or its reset.
//  2. If a write fails, the peer that sent the data is reset; see [session.PassFailure].
//  3. A drain ends both directions together, and a truncated stream never looks complete; see [byteStream.Cut].
type byteStream struct {
	p        *pair
	traffic  trafficMeter
	shutdown tlsShutdown
	fin      finExchange
	earlyFIN *earlyFIN // earlyFIN is nil unless one awaits [byteStream.judgeEarlyFIN].
	// silentChecks counts the consecutive checks of a half-closed stream that have found it silent.
	silentChecks uint8
	// isDatabase is set if the stream began as MySQL or PostgreSQL does; see [opensDatabaseProtocol].
	isDatabase bool
	// isBackendGateway says that the backend has named itself a gateway in its WebSocket handshake.
	isBackendGateway bool
	// isBackendRelay is set if the backend is another gateway that forwards the stream to a TCP server.
	isBackendRelay bool
}

// newByteStream marks p as carrying a byte stream.
func newByteStream(p *pair) *byteStream {
	t := p.teardown()
	t.stream = &byteStream{p: p}
	return t.stream
}

// byteStream returns the state for proxying a raw TCP stream, or nil if the session carries messages. t may be nil.
func (t *teardown) byteStream() *byteStream {
	if t == nil {
		return nil
	}
	return t.stream
}

// ByteStream returns the state for proxying a raw TCP stream, or nil if the pair carries messages.
func (p *pair) ByteStream() session.ByteStream {
	if s := p.end.byteStream(); s != nil {
		return s
	}
	return nil
}

// CountSpliced implements [session.ByteStream].
func (s *byteStream) CountSpliced(from session.Channel, n int) { s.count(from, n, nil) }

// count records n bytes that were read from the side from, so that a drain can tell the [streamState]. data has these
// bytes, or is nil.
func (s *byteStream) count(from session.Channel, n int, data []byte) {
	now, fromClient := s.p.w.Ticks(), from == s.p.client
	if s.traffic.isUnused() && !s.isDatabase {
		s.isDatabase = opensDatabaseProtocol(data, fromClient)
	}
	s.traffic.add(now, n, fromClient)
	s.shutdown.add(now, data, fromClient)
	if s.fin.isSent && fromClient {
		s.watchWrite()
	}
}

func (s *byteStream) isOpen() bool { return s.p.client != nil && !s.p.isCutOff() }

// awaitsReceipt reports whether the client is another gateway that has half-closed its tunnel stream, and waits for
// confirmation that its bytes have reached the backend.
func (s *byteStream) awaitsReceipt() bool {
	return isBytes(s.p.client) && streamOf(s.p.client).AwaitsAnswer()
}

// passClientFailure reports whether the client connection, which ended with frame, was lost rather than closed cleanly.
// If so, it resets the backend connection. s may be nil.
func (s *byteStream) passClientFailure(client session.Channel, frame closeFrame) bool {
	if s == nil {
		return false
	}
	p := s.p
	hasAbandonedClose := !isBytes(client) && p.end.up.state == ending
	isLost := frame.code == wsproto.CodeAbnormal || hasAbandonedClose
	if !isLost || p.end.up.state == delivered {
		return false
	}
	switch {
	case !s.hasBackend():
	case !isBytes(p.backend):
		s.resetWebSocket(p.backend)
	case isBytes(client):
		session.PassFailure(streamOf(client), streamOf(p.backend))
	}
	return true
}

// hasBackendFailed reports whether the backend connection, which ended with the close status frame, was lost rather
// than closed cleanly. A missing Close frame proves a failure only if the backend is a gateway, because some WebSocket
// servers, such as websocketd, never send the frame.
func (s *byteStream) hasBackendFailed(backend session.Dialed, frame closeFrame) bool {
	switch {
	case isBytes(backend):
		hasTimedOut := s.isInnerEnd() && s.p.hasClientClosed() && backend.Cause() == nil
		return hasTimedOut || streamOf(backend).Failure() != session.NoFailure
	case s.mayHaveLostUpload(backend):
		return true
	case websocket.HasClosedBetweenMessages(backend):
		return s.isGateway(backend) || websocket.HasReportedFailure(backend)
	case frame.isCut() && s.isGateway(backend):
		return true
	}
	return backend.Cause() != nil || reportsFailure(backend, frame)
}

// passBackendEnd resets the client if the backend connection, which ended with frame, has failed.
func (s *byteStream) passBackendEnd(backend session.Dialed, frame closeFrame) {
	switch client := s.p.client; {
	case !s.isOpen():
	case !isBytes(client) && client.IsClosing() && s.isTransferring():
		// Reset the connection to the outer gateway. It has already received the backend's Close frame, and would
		// otherwise let its client finish an upload that nobody reads.
		if t := client.Connection(); t != nil {
			t.CloseWithReset()
		}
	case !s.hasBackendFailed(backend, frame):
	case isBytes(client) && isBytes(backend):
		session.PassFailure(streamOf(backend), streamOf(client))
	case isBytes(backend) && streamOf(backend).Failure() == session.WriteRefused:
		if s.fin.isSent { // Otherwise the Close frame stands for the backend's FIN.
			websocket.ReportFailure(client)
			client.Close(backendLostFrame.code, backendLostFrame.reason)
		}
	default:
		websocket.ReportFailure(client)
		client.Close(wsproto.CodeAbnormal, "")
	}
}

func (s *byteStream) hasBackend() bool { return s.p.backend != nil && s.p.isConnected() }

// Cut closes both the client and the backend connection, as their [streamState] requires. It reports false if the
// client is already closed.
func (s *byteStream) Cut(code wsproto.Code, reason string) bool {
	if !s.isOpen() {
		return false
	}
	p, frame := s.p, closeFrame{code, reason}
	if s.CheckTransfer() {
		session.MarkIncomplete(p.client)
		frame = resetFrame
	}
	// Discard the queued part of an upload, so that the backend does not complete a request that the client sees fail.
	// If the client has already closed, it may never see the failure, so its bytes are delivered.
	if s.hasBackend() && p.backend.HasBacklog() && !s.hasClientFinished() {
		p.backend.Abort()
	}
	s.endBoth(frame)
	return true
}

// endBoth closes the client and backend connections after their queued data, with a FIN or a reset as their
// [streamState] requires. A peer that has half-closed is always reset, because it takes a FIN for the end of what it
// awaits, and so is the backend of a kicked client. A peer that has got the FIN from across the WebSocket never is.
func (s *byteStream) endBoth(frame closeFrame) {
	p := s.p
	state, client := s.checkState(), p.client
	p.DiscardBuffered()
	sides := []session.Channel{client}
	if s.hasBackend() {
		sides = append(sides, p.backend)
	}
	// Close the TCP side first: closing a WebSocket can end the session at once, and the TCP side would then get a FIN
	// even if a reset is due.
	for _, side := range sides {
		losesKickedClient := side != client && frame.reason == session.KickReason
		switch tcp := streamOf(side); {
		case !isBytes(side):
		case s.fin.isReceived:
			tcp.Cut(false)
		case state == streamBusy, state == streamActive, tcp.HasEOF(), losesKickedClient:
			tcp.Cut(true)
		case state == streamSilentDownload && side == client:
			tcp.Cut(true)
		case state == streamSilentDownload, state == streamIdle && sideOf(s, tcp).maySendMore():
			session.Dismiss(tcp)
		default:
			tcp.Cut(false)
		}
	}
	for _, side := range sides {
		if !isBytes(side) {
			s.endWebSocket(side, frame)
		}
	}
}

func (s *byteStream) endWebSocket(side session.Channel, frame closeFrame) {
	switch {
	case frame == resetFrame, side.IsClosing() && s.isBackendRelay: // A second Close frame cannot be sent, so reset a relay that is already closing.
		s.resetWebSocket(side)
	case s.isGateway(side) && !frame.isCut():
		side.Close(wsproto.CodeGoingAway, frame.reason)
	case side != s.p.client:
		side.Close(session.RemovalCode(frame.code), frame.reason)
	default:
		side.Close(frame.code, frame.reason)
	}
}

// A StreamSnapshot saves the state of a proxied TCP stream for a binary upgrade. It has no timestamps, so the idle time
// restarts in the new process.
type StreamSnapshot struct {
	IsActive                       bool // The stream is not idle.
	IsTransfer                     bool // A drain would wait for the stream.
	HadTransfer                    bool // The stream has been a transfer earlier.
	IsUpload                       bool // The client's latest transfer has had no reply.
	IsDatabase                     bool
	IsBackendGateway, IsBackendHop bool
	HasSentFIN, HasReceivedFIN     bool // A FIN has crossed the WebSocket to or from another gateway.
}

func (s *byteStream) snapshot() *StreamSnapshot {
	if s == nil {
		return nil
	}
	now := s.p.w.Ticks()
	isTransfer := s.traffic.isTransfer(now) || s.traffic.awaitsReply(now)
	return &StreamSnapshot{
		IsActive: isTransfer || !s.traffic.isIdle(now), IsTransfer: isTransfer, IsDatabase: s.isDatabase,
		HadTransfer: !isTransfer && s.traffic.hadTransfer(), IsUpload: s.traffic.hasUnansweredUpload(),
		IsBackendGateway: s.isBackendGateway, IsBackendHop: s.isBackendRelay,
		HasSentFIN: s.fin.isSent, HasReceivedFIN: s.fin.isReceived,
	}
}

func (k *StreamSnapshot) restore(p *pair) {
	s := newByteStream(p)
	s.isBackendGateway, s.isBackendRelay = k.IsBackendGateway, k.IsBackendHop
	s.isDatabase = k.IsDatabase
	if s.fin.isSent, s.fin.isReceived = k.HasSentFIN, k.HasReceivedFIN; s.fin.isSent || s.fin.isReceived {
		s.checkFINAfter(halfCloseInterval)
	}
	s.traffic.turn.fromClient = k.IsUpload
	if k.HadTransfer {
		s.traffic.markTransfer(p.w.Ticks() - session.TicksOf(max(replyTime, idleTime)))
	}
	if k.IsActive {
		s.traffic.add(p.w.Ticks(), 0, k.IsUpload)
	}
	if k.IsTransfer {
		s.traffic.markTransfer(p.w.Ticks())
	}
}
