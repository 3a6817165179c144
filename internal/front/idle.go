package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
)

// reuseGrace is how long a drain leaves a connection open after a response that has promised keep-alive. Closing
// sooner would race with a busy client's next request. The response to that request announces the close instead.
const reuseGrace = 500 * time.Millisecond

// epoch is the base for times that are stored as a Duration, which takes a third of the memory of a time.Time.
var epoch = time.Now()

// idleTimes say how long a connection stays open between two requests.
type idleTimes struct {
	// keepAliveTimeout is the http.keepalive.timeout of the last request's route. If it is 0, the port's timeout applies.
	keepAliveTimeout time.Duration
	// respondedAt is when the last HTTP response ended, relative to epoch, or 0. See [reuseGrace].
	respondedAt time.Duration
	// lastSession is the session of the last request, if that session may need the connection for another one.
	lastSession *streaming.Core
}

// A ConnState is what an HTTP/1 connection is doing, as far as a graceful shutdown is concerned.
type ConnState uint8

// The states of a connection.
const (
	ConnOther  ConnState = iota // The connection is not HTTP/1, serves the admin interface, or is closing.
	ConnNew                     // The first request has not begun.
	ConnActive                  // A request is in flight, or is likely to follow. See [reuseGrace].
	ConnIdle                    // The connection is between two requests.
)

// CloseIfIdle closes the connection whose handler is h if it is between two requests. It returns the state that the
// connection was in.
func CloseIfIdle(h session.Handler) ConnState {
	x, ok := h.(*exchange)
	switch {
	case !ok, x.state == stateDone:
		return ConnOther
	case x.rc != nil && x.rc.route.Admin:
		return ConnOther
	case !x.in.isEmpty() || x.rc != nil || x.held != nil:
		return ConnActive
	case x.state == stateNew:
		return ConnNew
	case outlastsDrain(x.w, x.lastCarrier):
		return ConnIdle
	}
	if left := x.respondedAt + reuseGrace - x.w.Loop.Now().Sub(epoch); left > 0 && x.respondedAt != 0 {
		x.t.SetTimeout(left)
		return ConnActive
	}
	x.end()
	return ConnIdle
}

// outlastsDrain reports whether a drain leaves a connection open after a response to the given kind of client.
func outlastsDrain(w *Worker, c session.Carrier) bool {
	return w.extension != nil && w.extension.OutlastsDrain(c)
}

// expectedRequestPoll is how often a connection past its keep-alive timeout checks whether its session still awaits a request.
const expectedRequestPoll = 500 * time.Millisecond

// timeOutIdle closes a connection whose keep-alive timeout has expired, unless a session still expects a request on it.
// A request that raced with the close would be lost and fail the session, because clients need not repeat a POST. The
// session's own timeouts bound the wait.
func (x *exchange) timeOutIdle() {
	if x.lastSession != nil && x.w.extension.AwaitsRequest(x.lastSession) {
		x.t.SetTimeout(expectedRequestPoll)
		return
	}
	x.end()
}
