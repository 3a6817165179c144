package report

import (
	"errors"
	"io"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

// ClosedBy returns who ended a session: "client", "backend", "gateway", "member" for the other end of a relay, or
// "unknown".
func ClosedBy(e *session.Ending, by session.Carrier) string {
	switch {
	case e.By == session.Client:
		return "client"
	case e.By == session.Unknown:
		return "unknown"
	case e.By != session.Backend:
		return "gateway"
	case by == session.Relays:
		return "member"
	}
	return "backend"
}

// HasCloseStatus reports whether the session was a WebSocket, and so has a close code and a reason. Its code is 0 if
// that is unknown.
func HasCloseStatus(e *session.Ending, by session.Carrier) bool {
	return by == session.WebSockets || e.IsForwarded
}

// gatewayCauses maps each reason for which the gateway ends a session to its [Cause].
var gatewayCauses = [session.NumEnds]string{
	session.ByClient: "closed", session.ByServer: "closed", session.ByIdling: "idle", session.ByFault: "error", session.ByDrain: "drain",
	session.ByOperator: "kicked", session.ByLimit: "limit", session.BySlowness: "slow", session.ByLogin: "auth",
}

// Cause returns one word for why a session has ended. Scripts read these words, and docs/monitoring.md lists them.
func Cause(e *session.Ending) string {
	if e.By == session.Gateway {
		return gatewayCauses[e.Why]
	}
	if e.Why != session.ByFault && (e.Err == nil || errors.Is(e.Err, io.EOF)) {
		return "closed"
	}
	if _, is := errors.AsType[*session.UnreachedError](e.Err); is {
		return "unreachable"
	}
	if _, is := errors.AsType[*wsproto.CloseError](e.Err); is {
		return "protocol"
	}
	return "lost"
}

// Detail returns the error that ended a session, or else the reason in its Close frame, which is untrusted text from a
// peer.
func Detail(e *session.Ending) string {
	switch {
	case e.Err == nil:
		return e.Reason
	case errors.Is(e.Err, io.EOF):
		return ""
	case errors.Is(e.Err, io.ErrUnexpectedEOF):
		return "the connection ended unexpectedly"
	}
	return Excerpt([]byte(outage.Reason(e.Err)))
}
