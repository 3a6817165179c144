package front

import "github.com/kzfast/kzfast/internal/session"

// A ConnState is what an HTTP/1 connection is doing, as far as a graceful shutdown is concerned.
type ConnState uint8

// The states of a connection.
const (
	ConnOther  ConnState = iota // not an HTTP/1 connection, or closing
	ConnNew                     // its first request has not begun
	ConnActive                  // a request is in flight
	ConnIdle                    // between two requests
)

// CloseIfIdle closes the connection whose handler is h if it is between two requests. It returns the state that the
// connection was in.
func CloseIfIdle(h session.Handler) ConnState {
	x, ok := h.(*exchange)
	switch {
	case !ok || x.done:
		return ConnOther
	case x.held != nil || x.at != nil || x.up != nil || x.poll != nil:
		return ConnActive
	case x.silent:
		return ConnNew
	}
	x.end()
	return ConnIdle
}
