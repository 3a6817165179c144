package proxy

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// This file maps FINs and resets for a TCP stream that is carried over a WebSocket between two gateways:
//
//	client ──TCP──▶ outer gateway ──WebSocket──▶ inner gateway ──TCP──▶ backend
//
// The outer gateway announces its TCP client with streamField, and the inner one its TCP backend with
// [websocket.ReportStream]. A lost connection then stands for a reset, and 1001 for an interrupted stream. For FINs, see
// streamfin.go.

const streamHeader = "Kz-Stream"

var streamField = http1.Field{Name: []byte(streamHeader), Value: []byte("Y")}

// detectStream marks p as a byte stream if its new client speaks TCP, or is a gateway with a TCP client.
func detectStream(p *pair, req *session.Request) {
	if isBytes(p.client) {
		newByteStream(p)
		return
	}
	if _, ok := http1.Find(req.Fields, streamHeader); !ok {
		return
	}
	s := newByteStream(p)
	if s.isInnerEnd() {
		websocket.ReportStream(p.client)
	}
}

// onAccepted records whether the 101 response of a WebSocket backend comes from a gateway.
func (s *byteStream) onAccepted(r *http1.Response) {
	s.isBackendGateway, s.isBackendRelay = headers.IsFromGateway(r.Headers()), false
}

// MarkChainedToTCP records that the backend is another gateway, which forwards the stream to a TCP server. A
// gateway in the middle of the chain passes the news on.
func (s *byteStream) MarkChainedToTCP() {
	s.isBackendGateway, s.isBackendRelay = true, true
	websocket.ReportStream(s.p.client)
}

// IsChainedToTCP reports whether the backend is another gateway, which forwards the stream to a TCP server.
func (s *byteStream) IsChainedToTCP() bool { return s.isBackendRelay }

// isInnerEnd reports whether this gateway is the exit of a TCP-over-WebSocket tunnel: its client is another gateway,
// and its backend speaks TCP. s may be nil.
func (s *byteStream) isInnerEnd() bool {
	if s == nil || s.p.client == nil || isBytes(s.p.client) {
		return false
	}
	return !slices.ContainsFunc(s.p.s.o.Targets, func(t Target) bool { return t.WebSocket != nil })
}

// isOuterEnd reports whether this gateway is the entrance of a TCP-over-WebSocket tunnel: its client speaks TCP, and
// its backend is another gateway. s may be nil.
func (s *byteStream) isOuterEnd() bool {
	return s != nil && isBytes(s.p.client) && s.isBackendRelay
}

// passesHalfClose reports whether the TCP stream is tunneled over a WebSocket between two gateways, where replies keep
// flowing after the client's FIN. s may be nil.
func (s *byteStream) passesHalfClose() bool { return s.isInnerEnd() || s.isOuterEnd() }

// readsAfterClose reports whether the client's close is a TCP half-close, after which it still reads. s may be nil.
func (s *byteStream) readsAfterClose() bool {
	return s.passesHalfClose() || s != nil && !s.awaitsReceipt()
}

// isGateway reports whether side, which is a WebSocket, leads to another gateway.
func (s *byteStream) isGateway(side session.Channel) bool {
	return side == s.p.client || s.isBackendGateway
}

// resetWebSocket signals a failure by disconnecting the WebSocket side without a Close frame. A tunnel to another
// gateway gets a TCP reset if a Close frame was already sent.
func (s *byteStream) resetWebSocket(side session.Channel) {
	if side.IsClosing() && s.isBackendRelay {
		side.Connection().CloseWithReset()
	}
	side.Close(resetFrame.code, resetFrame.reason)
}

// forwardBackendClose passes the Close frame of a WebSocket backend on to a TCP client. It reports false if the backend
// is to be answered at once.
func (s *byteStream) forwardBackendClose(frame closeFrame) bool {
	switch p := s.p; {
	case frame.isCut() && s.isGateway(p.backend):
		s.endBoth(frame)
	case reportsFailure(p.backend, frame), s.mayHaveLostUpload(p.backend):
		p.client.Close(wsproto.CodeAbnormal, "")
	case s.isOuterEnd(): // The inner gateway's backend has closed, so further client bytes cannot be delivered.
		return false
	default:
		p.client.CloseWrite(frame.code, frame.reason)
	}
	return true
}
