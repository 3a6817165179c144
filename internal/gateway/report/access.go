package report

import (
	"context"
	"log/slog"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// An AccessLog has a record of each request that is answered and each session that
// ends. Without a logger nothing is computed for it.
type AccessLog struct{ *slog.Logger }

// Served is what loops tell of requests, nil without a logger.
func (l AccessLog) Served() func(*front.Served) {
	if l.Logger == nil {
		return nil
	}
	return l.Request
}

// Ended is what loops tell of sessions, nil without a logger.
func (l AccessLog) Ended() func(session.About, session.End, wsproto.Code) {
	if l.Logger == nil {
		return nil
	}
	return l.session
}

// Request writes the record of a request.
func (l AccessLog) Request(s *front.Served) {
	service := ""
	if s.Route != nil {
		service = s.Route.Name
	}
	l.LogAttrs(context.Background(), slog.LevelInfo, "request",
		slog.String("method", s.Method), slog.String("path", Path(s.Path)), slog.Int("status", s.Status),
		slog.Int("bytes", s.Bytes), slog.Float64("seconds", s.Duration.Seconds()), slog.String("client", Address(s.Client.RemoteAddr())),
		slog.String("user", s.User), slog.String("service", service), slog.String("agent", Excerpt([]byte(s.Agent))))
}

func (l AccessLog) session(a session.About, why session.End, code wsproto.Code) {
	if a.Route.Name == "" {
		return // its handshake inside a WebSocket has not ended
	}
	l.LogAttrs(context.Background(), slog.LevelInfo, "session",
		slog.Uint64("id", uint64(a.ID)), slog.String("transport", a.Carrier.String()), slog.String("service", a.Route.Name),
		slog.String("client", Address(a.Client)), slog.String("user", a.User), slog.Float64("seconds", a.Age.Round(time.Millisecond).Seconds()),
		slog.Uint64("bytesIn", a.In.Bytes), slog.Uint64("bytesOut", a.Out.Bytes),
		slog.Uint64("messagesIn", a.In.Messages), slog.Uint64("messagesOut", a.Out.Messages),
		slog.Int("code", int(code)), slog.String("reason", Ends[why]))
}

// Ends are what operators read of the reasons for which sessions end.
var Ends = [session.NumEnds]string{
	session.ByClient: "client", session.ByServer: "server", session.ByIdling: "idle", session.ByFault: "error", session.ByDrain: "drain",
	session.ByOperator: "killed", session.ByLimit: "limit", session.BySlowness: "limit", session.ByLogin: "auth",
}
