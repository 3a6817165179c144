package refusals

import (
	"errors"
	"log/slog"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A limit identifies a limit at which an admitted client is closed.
type limit uint8

const (
	messageFromClient limit = iota
	messageToClient
	messageToEmulatedBackend
	tooMuchEarly
	flood
	tooManyWaiting
	slowClient
	slowSubscriber
	slowEventStream
	slowBackend
	allQueues
	sendTimeout
	inactivity
	backendInactivity
	emulatedIdle
	datagramIdle
	loginEnded
	numLimits
)

// A limitText holds the messages that operators see about a limit.
type limitText struct {
	reason string
	option string // the option that sets the limit; "" if the limit is fixed
	remedy string
	// level is the log level. It is Info for routine causes, such as an idle timeout or an expired login.
	level slog.Level
}

var limitTexts = [numLimits]limitText{
	messageFromClient: {"the client sent a message that is too large", "ws.maximum.message.size",
		"raise ws.maximum.message.size in the <accept-options> of the service; above 1 MiB, a message that the gateway decompresses may inflate 256-fold at most", slog.LevelWarn},
	messageToClient: {"a message is too large for an emulated WebSocket or event stream", "kz:maximum.pending.bytes",
		"send smaller messages; for emulated WebSockets raise kz:maximum.pending.bytes in <accept-options>; an event has at most 1 MiB", slog.LevelWarn},
	messageToEmulatedBackend: {"a message is too large for a wse backend", "",
		"the limit of 16 MiB is fixed: connect to the backend with ws", slog.LevelWarn},
	tooMuchEarly: {"the client sent too much before its backend was connected", "ws.maximum.message.size",
		"have the client wait for a response, or raise ws.maximum.message.size, beyond which 1 MiB is held", slog.LevelWarn},
	flood: {"the client exceeded a fixed limit", "",
		"correct the client", slog.LevelWarn},
	tooManyWaiting: {"too many emulated WebSockets and event streams wait for their client's next request", "",
		"add a member, or lower kz:wse.idle.timeout in <kz:gateway> so that abandoned sessions end sooner", slog.LevelWarn},
	slowClient: {"the client reads too slowly", "kz:maximum.pending.bytes",
		"send less, or raise kz:maximum.pending.bytes in the <accept-options> of the service", slog.LevelWarn},
	slowSubscriber: {"the subscriber reads too slowly", "kz:maximum.pending.bytes",
		"send less, or raise kz:maximum.pending.bytes in the <properties> of the service", slog.LevelWarn},
	slowEventStream: {"too many events wait for a client that is between two requests", "",
		"the limit of 64 KiB is fixed: have the client reconnect sooner, or use a broadcast with kz:resume", slog.LevelWarn},
	slowBackend: {"the backend reads too slowly", "ws.maximum.message.size",
		"check the backend; its queue holds 16 MiB, or twice ws.maximum.message.size if that is more", slog.LevelWarn},
	allQueues: {"the send queues of all connections together are full", "GOMEMLIMIT",
		"they may use a quarter of the memory limit: raise GOMEMLIMIT, or lower kz:maximum.pending.bytes", slog.LevelWarn},
	sendTimeout: {"the peer has stopped reading", "kz:send.timeout",
		"if it pauses on purpose, raise kz:send.timeout in <kz:gateway>", slog.LevelWarn},
	inactivity: {"the client was silent for too long", "ws.inactivity.timeout",
		"have the client answer pings, or raise ws.inactivity.timeout in the <accept-options> of the service", slog.LevelInfo},
	backendInactivity: {"the backend was silent for too long", "ws.inactivity.timeout",
		"have the backend answer pings, or raise ws.inactivity.timeout in the <connect-options> of the service", slog.LevelWarn},
	emulatedIdle: {"the client of an emulated WebSocket sent no request or answered no ping in time", "kz:wse.idle.timeout",
		"raise kz:wse.idle.timeout in <kz:gateway>, and ws.inactivity.timeout if the service has one", slog.LevelInfo},
	datagramIdle: {"the UDP client was silent for too long", "kz:udp.idle.timeout",
		"raise ws.inactivity.timeout if the service has one, else kz:udp.idle.timeout in <kz:gateway>", slog.LevelInfo},
	loginEnded: {"the client's login has timed out, expired or been revoked", "session-timeout",
		"have the client log in again; for longer sessions raise session-timeout in the realm, or the lifetime of tokens", slog.LevelInfo},
}

// limitOf returns the limit that has caused the cutoff c at the service s. It reports false for a cutoff that is
// reported elsewhere.
func limitOf(c *session.Cutoff, s *conf.Service) (l limit, ok bool) {
	switch c.Why {
	case session.ByLimit:
		return exceededLimit(c), true
	case session.BySlowness:
		return queueLimit(c, s), !errors.Is(c.Cause, engine.ErrSendTimeout) // see Counter.AddSendTimeout
	case session.ByLogin:
		return loginEnded, true
	}
	switch {
	case c.Dialed: // other timeouts are failures of the backend
		return backendInactivity, c.Carrier != session.Raw && s.ConnectOptions.InactivityTimeout > 0
	case c.Carrier == session.Emulations:
		return emulatedIdle, true
	case c.Carrier == session.Datagrams:
		return datagramIdle, true
	}
	return inactivity, c.Route.Options.Inactivity > 0
}

func exceededLimit(c *session.Cutoff) limit {
	var closed *wsproto.CloseError
	switch {
	case c.Dialed:
		return messageToEmulatedBackend
	case errors.Is(c.Cause, session.ErrTooManyWaiting):
		return tooManyWaiting
	case errors.Is(c.Cause, session.ErrTooMuchEarly):
		return tooMuchEarly
	case !errors.As(c.Cause, &closed):
		return messageToClient
	case closed.Code == wsproto.CodeTooBig && c.Route.Name != "": // a handshake inside a WebSocket has no service yet
		return messageFromClient
	}
	return flood
}

func queueLimit(c *session.Cutoff, s *conf.Service) limit {
	switch {
	case errors.Is(c.Cause, engine.ErrMaxPending):
		return allQueues
	case c.Dialed:
		return slowBackend
	case c.Cause == nil && s.Type == "broadcast":
		return slowSubscriber
	case c.Carrier == session.EventStream:
		return slowEventStream
	}
	return slowClient
}
