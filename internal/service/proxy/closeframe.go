package proxy

import (
	"errors"
	"io"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// This file interprets how one side of a proxied session ended: as a confirmation that the other side's messages
// arrived, or as a failure.

// A closeFrame is the close code and reason with which a side has ended. Protocols without Close frames, such as TCP,
// use the nearest code.
type closeFrame struct {
	code   wsproto.Code
	reason string
}

var (
	// normalFrame is an orderly close without a reason.
	normalFrame = closeFrame{code: wsproto.CodeNormal}
	// resetFrame stands for an end that a TCP backend has to see as a reset.
	resetFrame = closeFrame{wsproto.CodeAbnormal, "reset"}
	// dismissalFrame stands for an end that a TCP backend gets as [session.Dismiss] describes.
	dismissalFrame = closeFrame{wsproto.CodeGoingAway, "dismissed"}
)

// confirms reports whether f, the close status received from ch, acknowledges our Close frame. sent is our close code.
// Libraries echo the code, or send 1000 or none. Some just close the connection.
func (f closeFrame) confirms(sent wsproto.Code, ch session.Channel) bool {
	if f.code == wsproto.CodeAbnormal {
		ws := websocket.Of(ch)
		hasReceivedAll := ws != nil && ws.HasReceivedAll()
		return hasReceivedAll || session.WasSentNothing(ch)
	}
	isEcho := f.code == sent || f.code == wsproto.CodeNormal || f.code == wsproto.CodeNoStatus
	return isEcho && f.reason != session.KickReason
}

// isCut reports whether the close status f, sent by another gateway, means that a tunneled TCP stream was interrupted
// rather than ended by a peer's FIN.
func (f closeFrame) isCut() bool {
	return f.code == wsproto.CodeGoingAway || f.code == wsproto.CodePolicyViolation || f.reason == session.KickReason
}

// isConfirmedBy reports whether frame, the close status of the backend connection, acknowledges the client's close.
func (t *teardown) isConfirmedBy(backend session.Dialed, frame closeFrame) bool {
	switch {
	case t.p.confirmsAll(frame, backend.Cause()):
		return true
	case t.stream != nil && !t.stream.awaitsReceipt():
		return !t.stream.hasBackendFailed(backend, frame)
	}
	return frame.confirms(t.up.frame.code, backend)
}

// hasFailed reports whether the backend, which ended with frame, reported a server error or lost its connection. An EOF
// without a Close frame is a failure only if messages to the backend may not have arrived.
func hasFailed(backend session.Dialed, frame closeFrame) bool {
	switch {
	case isBytes(backend):
		return streamOf(backend).Failure() == session.BrokenOff
	case errors.Is(backend.Cause(), io.ErrUnexpectedEOF):
		return !frame.confirms(0, backend)
	}
	return backend.Cause() != nil || outcomes.IsServerFault(uint16(frame.code))
}

// reportsFailure reports whether the backend's Close frame stands for a failure.
func reportsFailure(backend session.Channel, frame closeFrame) bool {
	if frame == backendLostFrame {
		return websocket.HasReportedFailure(backend)
	}
	return outcomes.IsServerFault(uint16(frame.code))
}

// reportFailure tells a client that is itself a gateway that the next Close frame means a backend failure. Without this
// notice, that gateway would take [backendLostFrame] for a TCP backend's orderly FIN.
func (t *teardown) reportFailure(frame closeFrame) {
	if p := t.p; p.isGateway && frame == backendLostFrame {
		websocket.ReportFailure(p.client)
	}
}

// markForced returns the Close frame to send to the backend after the client has closed with frame. If the gateway has
// forced the client out, the backend gets 1001 in place of a regular end, which would hide that messages were dropped.
// For the same reason, the TCP backend of a removed client is reset. That of a drained client which cannot be told
// 1001 is dismissed, unless a reset could destroy the client's last messages.
func (t *teardown) markForced(client session.Channel, frame closeFrame) closeFrame {
	isRemoved, isRegular := t.up.state == failed, session.RemovalCode(frame.code) != frame.code
	mayLookRegular := isRegular || frame.code == wsproto.CodeAbnormal // A client that has not answered may yet read 1000.
	isDrained := session.IsDrained(client) && t.up.state == open && t.down.state == open
	endsWithFIN := isBytes(t.p.backend) && t.stream == nil && streamOf(client) == nil
	switch {
	case frame == resetFrame, endsWithFIN && isRemoved && mayLookRegular:
		return resetFrame
	case endsWithFIN && isDrained && !client.Kind().HasControlFrames() && t.p.early == nil && !session.MayBeWorking(streamOf(t.p.backend)):
		return dismissalFrame
	case isRemoved && isRegular, isDrained && frame.code == wsproto.CodeNormal:
		frame.code = wsproto.CodeGoingAway
	}
	return frame
}
