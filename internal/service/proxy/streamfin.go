package proxy

import (
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// This file carries a half-close over the WebSocket between two gateways; see [websocket.SendFIN]. The WebSocket stays
// open, so no close timeout of any hop limits the other direction. The outer gateway closes it after both FINs:
//
//	outer ◀── FIN ──── inner          outer ─── FIN ───▶ inner
//	outer ─── data ──▶ inner          outer ◀── data ─── inner
//	outer ─── Close ─▶ inner          outer ◀── FIN ──── inner
//	                                  outer ─── Close ─▶ inner
//
// If the peer declines a FIN, a Close frame takes its place. The gateways agree on nothing in advance, so either may be
// rolled back at any time.

// A finExchange is the state of a half-close at a gateway that has a TCP connection on one side, and a WebSocket to
// another gateway on the other.
type finExchange struct {
	stop       func() // stop cancels the next check. It is nil until a FIN has crossed.
	isSent     bool   // The FIN of our TCP peer has gone to the other gateway, which has not declined it.
	isReceived bool   // The other gateway has sent the FIN of its TCP peer.
	awaitsAck  bool   // Bytes are on their way to a backend that has sent its FIN, and may have closed for good.
}

var goingAwayFrame = closeFrame{code: wsproto.CodeGoingAway}

// sendClientFIN sends the FIN of a TCP client to the inner gateway. It reports false if a Close frame is due instead.
// s may be nil.
func (s *byteStream) sendClientFIN() bool {
	isHalfClose := s.isOuterEnd() && s.p.handover == nil && !s.awaitsReceipt() && !s.fin.isReceived
	return isHalfClose && s.sendFIN(s.p.backend)
}

// sendBackendFIN sends the FIN of a TCP backend to the outer gateway, and reports whether it did. s may be nil.
func (s *byteStream) sendBackendFIN() bool {
	if s == nil || s.p.handover != nil || !s.p.isConnected() || !s.sendFIN(s.p.client) {
		return false
	}
	if p := s.p; !s.fin.isReceived {
		p.recordEnd(wsproto.CodeNormal, io.EOF)
		p.countLoss(io.EOF, true)
	}
	s.p.lease.Idle()
	if s.p.backend.Connection().Sending() {
		s.watchWrite()
	}
	return true
}

func (s *byteStream) sendFIN(to session.Channel) bool {
	if !websocket.SendFIN(to) {
		return false
	}
	s.fin.isSent = true
	s.checkFINAfter(halfCloseInterval)
	return true
}

// ForwardFIN implements [session.ByteStream].
func (s *byteStream) ForwardFIN(from session.Channel) bool {
	p := s.p
	switch {
	case s.fin.isReceived, !s.isOpen():
		return true
	case p.handover != nil:
		return false
	case from != p.client && !isBytes(p.client):
		return websocket.SendFIN(p.client)
	case from != p.client:
		if !s.forwardFINToClient() {
			return false
		}
	case !s.hasBackend(): // See [teardown.onConnected].
		if !s.isInnerEnd() || !p.end.needsBackendForClose() {
			return false
		}
	case streamOf(p.backend) == nil:
		return s.isBackendRelay && websocket.SendFIN(p.backend)
	case !streamOf(p.backend).HalfClose():
		return false
	}
	s.fin.isReceived = true
	// No more data follows, but a Close frame does, and a half-closed connection does not report that it has drained.
	if from == p.client {
		p.Drained(p.backend)
	} else {
		p.Drained(p.client)
	}
	if s.fin.stop == nil {
		s.checkFINAfter(halfCloseInterval)
	}
	return true
}

// forwardFINToClient passes the inner gateway's FIN on to the TCP client, and reports whether it did.
func (s *byteStream) forwardFINToClient() bool {
	p := s.p
	if !streamOf(p.client).HalfClose() {
		return false
	}
	s.MarkChainedToTCP()
	p.lease.Idle()
	if p.hasClientClosed() {
		p.backend.CloseWrite(wsproto.CodeNormal, "")
	} else {
		p.recordEnd(wsproto.CodeNormal, nil)
		session.BackendEnded(p.client, nil)
	}
	return true
}

// FINDeclined implements [session.ByteStream].
func (s *byteStream) FINDeclined(by session.Channel) {
	switch p := s.p; {
	case !s.isOpen() || !s.hasBackend():
	case by == p.client && !isBytes(p.backend):
		websocket.DeclineFIN(p.backend)
	case by != p.client && !isBytes(p.client):
		websocket.DeclineFIN(p.client)
	case !s.fin.isSent:
	case by == p.client: // The outer gateway is about to drop whatever its client has yet to send.
		endsWithReply := !session.WasSentNothing(p.backend) && !s.traffic.turn.fromClient
		streamOf(p.backend).Cut(!s.fin.isReceived && !endsWithReply)
		frame := p.s.endingFor(io.EOF, true, false)
		p.closeClient(frame.code, frame.reason)
	default:
		s.fin.isSent = false
		p.backend.CloseWrite(wsproto.CodeNormal, "")
	}
}

// hasClientFinished reports whether the client has closed, or has sent a FIN across the WebSocket.
func (s *byteStream) hasClientFinished() bool {
	return s.p.hasClientClosed() || s.fin.isReceived && !isBytes(s.p.client)
}

// mayHaveLostUpload reports whether an inner gateway that has closed without a FIN may have dropped bytes of the TCP
// client. It has read them all if it has declined the FIN behind them.
func (s *byteStream) mayHaveLostUpload(backend session.Channel) bool {
	if !s.isOuterEnd() || session.WasSentNothing(backend) {
		return false
	}
	if s.p.hasClientClosed() {
		return s.fin.isSent && !s.fin.isReceived
	}
	return s.traffic.turn.fromClient
}

// watchWrite is called when bytes are written to a backend that has sent its FIN. No event would report the reset with
// which a closed socket answers, and the client must learn of the loss before it sends much more.
func (s *byteStream) watchWrite() {
	if !s.fin.awaitsAck {
		s.fin.awaitsAck = true
		s.checkFINAfter(0) // at the next tick
	}
}

// holdClose passes on the outer gateway's Close frame after both FINs. It reports whether the answer has to wait until
// the backend has acknowledged the last bytes.
func (s *byteStream) holdClose() bool {
	if !s.fin.awaitsAck || !streamOf(s.p.backend).HalfClose() {
		return false
	}
	s.p.end.up = direction{ending, normalFrame}
	return true
}

// checkWrite polls for the answer of the backend to the bytes that followed its FIN.
func (s *byteStream) checkWrite(backend *session.Stream) {
	switch p := s.p; {
	case backend.WasReset():
		s.judgeEarlyFIN(true)
		session.MarkWriteRefused(backend, p.client)
		backend.Abort()
		if p.hasClientClosed() && !backend.IsIncomplete() {
			p.end.confirmClient()
			return
		}
		websocket.ReportFailure(p.client)
		p.closeClient(backendLostFrame.code, backendLostFrame.reason)
	case backend.Connection().Sending():
		p.StillClosing(backend)
		s.checkFINAfter(session.Tick)
	case p.hasClientClosed():
		p.end.confirmClient()
	default:
		s.fin.awaitsAck = false
		s.checkFINAfter(halfCloseInterval)
	}
}

func (s *byteStream) checkFINAfter(d time.Duration) {
	s.stopChecks()
	s.fin.stop = s.p.w.Loop.After(d, s.checkFIN)
}

// stopChecks cancels the timer of a half-close. s may be nil.
func (s *byteStream) stopChecks() {
	if s != nil && s.fin.stop != nil {
		s.fin.stop()
	}
}

// checkFIN ends a half-closed stream whose TCP peer has gone, or that has been silent for too long. Otherwise it
// repeats our FIN, which keeps the hops from timing out, and is declined by a gateway that has been rolled back.
func (s *byteStream) checkFIN() {
	p := s.p
	if !s.isOpen() {
		return
	}
	if !s.hasBackend() {
		s.checkFINAfter(halfCloseInterval)
		return
	}
	tcp, ws, isPaused := streamOf(p.client), session.Channel(p.backend), p.backendPaused
	if tcp == nil {
		tcp, ws, isPaused = streamOf(p.backend), p.client, p.clientPaused
	}
	switch {
	case s.fin.awaitsAck, s.fin.isSent && ws == p.client && p.hasClientClosed(): // A snapshot lacks awaitsAck.
		s.checkWrite(tcp)
	case s.fin.isSent && session.HasPeerGone(tcp):
		s.judgeEarlyFIN(true)
		tcp.Abort()
		s.endBoth(goingAwayFrame)
	case s.checkSilence():
		s.endBoth(goingAwayFrame)
	default:
		if s.fin.isSent && !isPaused && !ws.Congested() {
			websocket.SendFIN(ws)
		}
		s.checkFINAfter(halfCloseInterval)
	}
}
