package report

import (
	"errors"
	"io"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

// ClosedBy names who has ended a conversation: client, backend, gateway, or for a relay the other member.
func ClosedBy(e *session.Ending, by session.Carrier) string {
	switch {
	case e.By == session.Client:
		return "client"
	case e.By != session.Backend:
		return "gateway"
	case by == session.Relays:
		return "member"
	}
	return "backend"
}

// gatewayCauses are the causes for which the gateway ends a conversation.
var gatewayCauses = [session.NumEnds]string{
	session.ByClient: "closed", session.ByServer: "closed", session.ByIdling: "idle", session.ByFault: "error", session.ByDrain: "drain",
	session.ByOperator: "kicked", session.ByLimit: "limit", session.BySlowness: "slow", session.ByLogin: "auth",
}

// Cause is one word for why a conversation has ended. Scripts read these words, and docs/monitoring.md lists them.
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

// Detail is the error behind an end, or else the reason in its Close frame, which may be any text of a peer.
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
