package report

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// An AccessLog writes a record for each completed request and each ended session. If Log is nil, no records are
// computed.
type AccessLog struct{ Log *logs.AccessLog }

// Served returns the callback that the loops call for each completed request, or nil without a log.
func (l AccessLog) Served() func(*front.AccessRecord) {
	if l.Log == nil {
		return nil
	}
	return l.Request
}

// Ended returns the callback that the loops call for each ended session, or nil without a log.
func (l AccessLog) Ended() func(session.About, session.End, wsproto.Code) {
	if l.Log == nil {
		return nil
	}
	return l.session
}

// Request writes the record of a request.
func (l AccessLog) Request(s *front.AccessRecord) {
	service := ""
	if s.Route != nil {
		service = s.Route.Name
	}
	r := l.Log.Begin(time.Now(), "request")
	r.Bytes("method", s.Method)
	r.Bytes("path", publicPath(s.Path))
	r.Int("status", s.Status)
	r.Int("bytes", s.Bytes)
	r.Seconds("seconds", s.Duration)
	addClient(r, s.Client)
	r.String("user", s.User)
	r.String("service", service)
	r.Bytes("agent", excerpt(s.Agent))
	addEnding(r, &s.Ending, session.Requests)
	addNames(r, s.Host, s.Referrer)
	addBackend(r, &s.Backend)
	addRequestID(r, s.RequestID)
	r.End()
}

func (l AccessLog) session(a session.About, why session.End, code wsproto.Code) {
	if a.Route.Name == "" {
		return // a nested handshake inside a WebSocket is still in progress
	}
	r := l.Log.Begin(time.Now(), "session")
	r.Uint("id", uint64(a.ID))
	r.String("transport", a.Carrier.String())
	r.String("service", a.Route.Name)
	addClient(r, a.Client)
	r.String("user", a.User)
	r.Seconds("seconds", a.Age.Round(time.Millisecond))
	r.Uint("bytesIn", a.In.Bytes)
	r.Uint("bytesOut", a.Out.Bytes)
	r.Uint("messagesIn", a.In.Messages)
	r.Uint("messagesOut", a.Out.Messages)
	r.Int("code", int(code))
	r.String("reason", Ends[why])
	addEnding(r, &a.Ending, a.Carrier)
	addNames(r, []byte(a.Access.Host), []byte(a.Access.Referrer))
	addBackend(r, &a.Access.Backend)
	addRequestID(r, a.Access.RequestID)
	r.End()
}

func addEnding(r logs.Record, e *session.Ending, by session.Carrier) {
	if e.By != 0 {
		r.String("closedBy", ClosedBy(e, by))
		r.String("cause", Cause(e))
	}
	if e.Incomplete {
		r.String("delivery", "incomplete")
	}
	addCloseStatus(r, e, by)
}

// addCloseStatus adds the first Close frame of a WebSocket. An unknown code has a field of its own, so that closeCode is
// always a number.
func addCloseStatus(r logs.Record, e *session.Ending, by session.Carrier) {
	switch {
	case !HasCloseStatus(e, by):
	case e.Code == 0:
		r.String("closeStatus", "unknown")
	default:
		r.Int("closeCode", int(e.Code))
		if e.Reason != "" {
			r.String("closeReason", e.Reason)
		}
	}
}

func addNames(r logs.Record, host, referrer []byte) {
	if len(host) > 0 {
		r.Bytes("host", excerpt(host))
	}
	if len(referrer) > 0 {
		r.Bytes("referrer", referrer)
	}
}

func addBackend(r logs.Record, u *session.BackendUse) {
	if u.Addr.IsValid() {
		var space [addressBytes]byte
		r.Bytes("backend", appendAddress(space[:0], u.Addr))
		r.Seconds("backendSeconds", u.Time)
	}
	if u.Errors > 0 {
		r.Int("backendErrors", u.Errors)
		r.String("backendError", u.Error)
	}
}

func addRequestID(r logs.Record, id string) {
	if id != "" {
		r.String("requestId", id)
	}
}

func addClient(r logs.Record, client netip.AddrPort) {
	var space [addressBytes]byte
	r.Bytes("client", appendAddress(space[:0], client))
}

// Ends maps each reason for which a session ends to the word that operators see.
var Ends = [session.NumEnds]string{
	session.ByClient: "client", session.ByServer: "server", session.ByIdling: "idle", session.ByFault: "error", session.ByDrain: "drain",
	session.ByOperator: "killed", session.ByLimit: "limit", session.BySlowness: "limit", session.ByLogin: "auth",
}
