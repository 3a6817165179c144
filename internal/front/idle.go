package front

import "github.com/kzfast/kzfast/internal/session"

// A ConnState is what an HTTP/1 connection is doing, as far as a graceful shutdown is concerned.
type ConnState uint8

// The states of a connection.
const (
	ConnOther  ConnState = iota // not an HTTP/1 connection, an operator's, or closing
	ConnNew                     // its first request has not begun
	ConnActive                  // a request is in flight
	ConnIdle                    // between two requests
)

// CloseIfIdle closes the connection whose handler is h if it is between two requests. It returns the state that the
// connection was in.
//
// A connection of an emulated WebSocket stays open while there are such sessions. Its client is about to send a request
// that acknowledges our CLOSE, and that request would cross the end of the connection.
func CloseIfIdle(h session.Handler) ConnState {
	x, ok := h.(*exchange)
	switch {
	case !ok || x.state == stateDone || x.visit != nil && x.visit.route.Admin:
		return ConnOther
	case x.held != nil || x.visit != nil || x.up != nil || x.poll != nil:
		return ConnActive
	case x.state == stateNew:
		return ConnNew
	case x.lastEmulated && len(x.w.emulated) > 0:
		return ConnIdle
	}
	x.end()
	return ConnIdle
}
