package proxy

import (
	"cmp"
	"errors"
	"io"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

// isFailure reports whether a backend connection that has ended with cause counts as a failure. An orderly EOF
// counts only in the mode AnyEnd.
func (s *Service) isFailure(cause error) bool {
	return s.o.Outage == mode.AnyEnd || !errors.Is(cause, io.EOF)
}

// endingFor returns the close code and reason for a client whose backend connection ended with cause. connected says
// that the backend had been reached. A KAAZING client library always gets 1000.
func (s *Service) endingFor(cause error, connected, isKaazing bool) closeFrame {
	var fault *wsproto.CloseError
	switch {
	case isKaazing || s.o.Outage == mode.Never || !s.isFailure(cause):
		return closeFrame{code: wsproto.CodeNormal}
	case outage.Exhausted(cause):
		return closeFrame{wsproto.CodeTryAgainLater, "no connection to the back end is free"}
	case !connected:
		return closeFrame{wsproto.CodeTryAgainLater, "back end not reached"}
	case errors.As(cause, &fault):
		return closeFrame{wsproto.CodeInternalError, "back end broke the protocol"}
	}
	return backendLostFrame
}

// backendLostFrame is the Close frame that a client gets when its backend connection ends, even by a regular FIN. A
// gateway in front of this gateway therefore translates the frame back into a FIN for its TCP client, unless
// [websocket.ReportFailure] was called first.
var backendLostFrame = closeFrame{wsproto.CodeServiceRestart, "back end lost"}

// onBackendLost closes a client whose backend has ended without a Close frame, or could not be reached.
func (p *pair) onBackendLost(cause error, connected bool) {
	p.countLoss(cause, connected)
	failClient(p, p.s.endingFor(cause, connected, p.isKaazing))
}

// failClient closes a client that the gateway cannot serve.
func failClient(p *pair, frame closeFrame) {
	if p.end.byteStream() != nil {
		frame = failureFor(p.client, frame)
	}
	p.closeClient(frame.code, frame.reason)
}

// failureFor returns the close status that ends a byte stream with a reset, since a FIN would look like success. That
// is frame itself only if client is a gateway that translates frame into a reset.
func failureFor(client session.Channel, frame closeFrame) closeFrame {
	if isBytes(client) || frame == backendLostFrame || !outcomes.IsServerFault(uint16(frame.code)) {
		return closeFrame{code: wsproto.CodeAbnormal}
	}
	return frame
}

// minEmptyLifetime is how long a connection that has carried no data must last for its EOF to count as orderly.
const minEmptyLifetime = time.Second

// countLoss records that the backend connection has ended or could not be opened. If cause is a failure, it counts
// against the backend's health.
func (p *pair) countLoss(cause error, connected bool) {
	if connected {
		session.BackendEnded(p.client, cause)
	} else {
		session.BackendEnded(p.client, &session.UnreachedError{Err: cause})
		p.logBackend(upstream.Unserved(cause))
	}
	if p.client != nil && !p.isCutOff() && p.s.isFailure(cause) {
		if connected && errors.Is(cause, io.EOF) && !p.sawData && clock()-p.began < minEmptyLifetime {
			cause = io.ErrUnexpectedEOF // Closing at once without any data is no orderly end.
		}
		switch s, backend := p.end.byteStream(), streamOf(p.backend); {
		case !connected:
			p.countUnserved(cause)
		case s != nil && backend != nil && backend.In.Bytes == 0:
			s.earlyFIN = &earlyFIN{cause: cause, sent: backend.Out.Volume().Bytes}
		default:
			p.lease.Endpoint().Lost(cause, 1)
		}
		session.Because(p.client, session.ByFault)
	}
}

// minBulkUpload is more bytes than a client sends before it expects a reply, as in a TLS handshake.
const minBulkUpload = 16 << 10

// An earlyFIN is a FIN that a TCP backend has sent before any data. A backend that only receives begins like that, and so
// does a port forwarder whose target is gone. Only the former goes on to take bytes without a reset.
type earlyFIN struct {
	cause error  // cause is what counts against a backend that does not.
	sent  uint64 // sent is the number of bytes that the backend had been sent before its FIN.
}

// hasUpload reports whether backend was sent bytes after its FIN, or a bulk upload, which may have overtaken the FIN.
func (f *earlyFIN) hasUpload(backend *session.Stream) bool {
	sent := backend.Out.Volume().Bytes
	return sent > f.sent || sent >= minBulkUpload
}

// judgeEarlyFIN counts the backend's [earlyFIN], if any, when its connection ends. Nothing is recorded for a backend that
// has taken data, since even an orderly loss prompts a probe. wasReset says that the caller has seen a reset. s may be nil.
func (s *byteStream) judgeEarlyFIN(wasReset bool) {
	if s == nil || s.earlyFIN == nil {
		return
	}
	fin, backend := s.earlyFIN, streamOf(s.p.backend)
	s.earlyFIN = nil
	if wasReset || !fin.hasUpload(backend) || backend.Failure() != session.NoFailure || backend.WasReset() {
		s.p.lease.Endpoint().Lost(fin.cause, 1)
	}
}

// closeAfterEarlyFIN closes a backend whose client has ended, if it may yet reset the bytes that followed its [earlyFIN],
// and reports whether it did. The connection stays until they are acknowledged. s may be nil.
func (s *byteStream) closeAfterEarlyFIN(code wsproto.Code) bool {
	if s == nil || s.earlyFIN == nil || s.fin.isSent { // The inner gateway has waited in [byteStream.holdClose].
		return false
	}
	backend := streamOf(s.p.backend)
	isInDoubt := s.earlyFIN.hasUpload(backend) && backend.IsUndelivered() && !backend.HasBacklog()
	s.pollEarlyFIN(isInDoubt)
	return isInDoubt && backend.CloseWrite(code, "")
}

// pollEarlyFIN checks for a reset behind the backend's [earlyFIN], which no event reports. With repeats, it does so in
// each tick until the connection has ended.
func (s *byteStream) pollEarlyFIN(repeats bool) {
	switch backend := streamOf(s.p.backend); {
	case s.earlyFIN == nil:
	case backend.WasReset():
		s.judgeEarlyFIN(true)
	case repeats && backend.IsUndelivered():
		s.p.w.Loop.After(session.Tick, func() { s.pollEarlyFIN(true) })
	}
}

// causeOf returns the error that ended the backend connection ch, or [io.ErrUnexpectedEOF] if none was recorded.
func causeOf(ch session.Dialed) error { return cmp.Or(ch.Cause(), io.ErrUnexpectedEOF) }

// A balanced service tells the balancers whether its sessions start successfully; see package outcomes.

// originOf returns the client address under which the session's outcome is recorded. Clients that another member relays
// without vouching for their address all count as one client.
func originOf(p *pair) outcomes.Client {
	return func() netip.Addr {
		if p.isUnvouched {
			return netip.Addr{}
		}
		return p.clientAddr().Addr()
	}
}

// recordStart records that a new client has been connected to its first backend.
func (p *pair) recordStart() {
	if p.handover == nil || !p.handover.moved {
		p.ticket = p.s.o.Outcomes.Start(originOf(p))
	}
}

// recordEnd records that the backend has ended the session, with the close code or the error cause.
func (p *pair) recordEnd(code wsproto.Code, cause error) {
	ticket := p.ticket
	p.ticket = 0
	if !p.isConnected() || p.client == nil || p.hasClientClosed() || p.isCutOff() {
		return
	}
	if p.end.byteStream().isTLSShutdown(cause) {
		code, cause = wsproto.CodeNormal, nil
	}
	// A TCP backend has closed normally after an exchange of data.
	hasReplied := errors.Is(cause, io.EOF) && p.sawData && code != wsproto.CodeAbnormal
	if cause != nil && !hasReplied {
		code = wsproto.CodeAbnormal
	}
	age := clock() - p.began
	if ticket != 0 {
		p.s.o.Outcomes.End(ticket, originOf(p), uint16(code), age)
	}
	if p.s.hasHandshakes && outcomes.IsFailedStart(uint16(code), age) {
		p.lease.ClosedEarly()
	}
}

// recordDeparture counts a client as refused if it leaves after waiting for a backend, since it has probably given up.
func (p *pair) recordDeparture() {
	awaitsBackend := p.state == stateQueued || p.state == stateDialing
	if !awaitsBackend || p.isCutOff() {
		return
	}
	if p.hasWaited || clock()-p.began >= outcomes.Tick {
		p.s.o.Outcomes.Refuse(originOf(p))
	}
}
