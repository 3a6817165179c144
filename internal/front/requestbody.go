package front

import (
	"errors"
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// data handles bytes from the client: the request body, pipelined requests, or the traffic of an upgraded connection.
func (rc *requestContext) data(p []byte) {
	if rc.IsUpgraded() {
		rc.fromClient(p)
		return
	}
	x, wasDone := rc.x, rc.bodyDone
	rc.beginCall()
	rest := rc.forwardBody(p)
	if x.rc == rc && rc.bodyDone && !wasDone {
		rc.bodyDoneAt = time.Now()
	}
	if x.rc == rc && len(rest) > 0 {
		x.appendPipelined(rest)
	}
	rc.endCall()
}

// forwardBody gives the handler the part of p that is request body, and returns the rest.
func (rc *requestContext) forwardBody(p []byte) (rest []byte) {
	x := rc.x
	if rc.bodyDone {
		return p
	}
	n := 0
	for n < len(p) && !rc.body.Done() {
		data, m, err := rc.body.Next(p[n:])
		n, rc.bodySize = n+m, rc.bodySize+int64(len(data))
		if err == nil && exceeds(rc.bodySize, rc.maxBody) {
			err = ErrBodyTooLarge
		}
		if err != nil {
			rc.failBody(err)
			return nil
		}
	}
	rc.bodyDone = rc.body.Done()
	x.bodyUnread = !rc.bodyDone
	rc.Tunnelled(n, 0)
	x.t.SetTimeout(rc.bodyTimeout())
	rc.restartHalfCloseTimer()
	rc.handler.Body(p[:n], rc.bodyDone)
	return p[n:]
}

// Splice moves request body bytes from the client's socket fd to the backend with splice(2), and returns how many. It
// returns 0 if they have to be read normally, as for chunk framing or a body over the limit. It implements
// engine.Splicer.
func (x *exchange) Splice(fd int) int {
	rc := x.rc
	if rc == nil || x.state == stateDone || rc.IsUpgraded() {
		return 0
	}
	proxy := rc.proxy()
	n := rc.body.Ahead()
	if proxy == nil || n == 0 || exceeds(rc.bodySize+int64(n), rc.maxBody) {
		return 0
	}
	moved := proxy.SpliceBody(fd, n)
	if moved > 0 {
		rc.body.Skip(moved)
		rc.bodySize += int64(moved)
		rc.Tunnelled(moved, 0)
		rc.data(nil)
	}
	return moved
}

// resetPoll is how often a paused client is checked for a TCP reset while its request is queued for a backend.
const resetPoll = 200 * time.Millisecond

// bodyTimeout returns how long to wait for more of the request body, or 0 for no timer. While reading is paused and the
// request waits for a backend, it returns the interval at which the client is checked for a TCP reset.
func (rc *requestContext) bodyTimeout() time.Duration {
	switch {
	case rc.bodyDone:
		return 0
	case !rc.paused && rc.route.GRPC:
		return 0
	case !rc.paused:
		return BodyTimeout
	case rc.IsWaiting():
		return resetPoll
	}
	return 0
}

func (rc *requestContext) restartBodyTimer() {
	if !rc.bodyDone {
		rc.x.t.SetTimeout(rc.bodyTimeout())
	}
}

// CheckReset reports whether the client has reset its connection while reading is paused, which would otherwise go
// unnoticed.
func (rc *requestContext) CheckReset() bool { return rc.paused && rc.x.t.CheckReset() }

// failBody ends a request whose body is malformed, truncated or too large. The client gets an error status unless the
// response has begun.
func (rc *requestContext) failBody(err error) {
	x, d := rc.x, rc.delivery
	x.port.Faults.count(err)
	if !errors.Is(err, io.ErrUnexpectedEOF) { // An unexpected EOF only means that the client has left.
		x.refused(BadRequest, rc.route, nil, err)
		rc.EndedBy(session.Gateway, err)
	}
	if rc.status != 0 {
		rc.cancel(session.ByFault)
		return
	}
	x.cancelRequestUnlogged(session.ByFault)
	x.w.res.begin(d)
	if errors.Is(err, ErrBodyTooLarge) { // Keep the CORS headers, as the 413 from checkBody does.
		x.w.res.Refuse(ErrBodyTooLarge)
	} else {
		x.w.res.refuse(err)
	}
	x.w.res.close = true
	x.answer()
}

// halfCloseWindow is how soon after the end of a request a FIN counts as a half-close, whose client still wants the
// response (RFC 9112 §9.6). A later FIN is taken to mean that the client has left, since the two look the same on the
// wire.
const halfCloseWindow = 250 * time.Millisecond

// eof handles the client's FIN.
func (rc *requestContext) eof() {
	x := rc.x
	switch {
	case rc.IsUpgraded():
		rc.sideEnded(session.Client, nil)
		rc.Ends(session.ByClient)
		rc.client.EOF()
	case !rc.bodyDone:
		rc.failBody(io.ErrUnexpectedEOF)
	case rc.outlastsHalfClose() || min(time.Since(x.requestStart), time.Since(rc.bodyDoneAt)) < halfCloseWindow:
		x.halfClosed = true
		rc.beginCall()
		rc.onHalfClose()
		rc.endCall()
	default:
		rc.cancel(session.ByClient)
	}
}

// onHalfClose handles a half-close that follows a complete request.
func (rc *requestContext) onHalfClose() {
	if rc.outlastsHalfClose() && rc.call == callActive {
		rc.handler.HalfClosed()
	}
	rc.restartHalfCloseTimer()
}

func (rc *requestContext) outlastsHalfClose() bool {
	return rc.handler != nil && rc.handler.OutlastsHalfClose()
}

// isHalfClosed reports whether the client has half-closed after a complete request.
func (rc *requestContext) isHalfClosed() bool { return rc.x.halfClosed && rc.bodyDone }

// restartHalfCloseTimer restarts the timeout within which the response to a half-closed client must make progress. The
// client may have closed its socket altogether, which only a write would show.
func (rc *requestContext) restartHalfCloseTimer() {
	if rc.isHalfClosed() && !rc.outlastsHalfClose() {
		rc.x.t.SetTimeout(halfCloseLinger)
	}
}

// drained resumes the writing of the response or of the proxied bytes, because the client has read the queued output.
func (rc *requestContext) drained() {
	if rc.IsUpgraded() {
		rc.client.Drained()
		return
	}
	rc.restartHalfCloseTimer()
	if !rc.Congested() {
		rc.handler.Drained()
	}
}

// endUpgrade closes the backend's side of an upgraded connection whose client is gone. It detaches the backend's event
// handler first, because rc is freed before that connection has closed.
func (rc *requestContext) endUpgrade(err error) {
	if server, ok := rc.server.Conn.(session.Transport); ok {
		server.SetHandler(session.Ignore{})
	}
	rc.client.Closed(err)
}

// cancelRequest cancels the current request because its client has left or is being disconnected. It writes the access
// log, and notifies the handler.
func (x *exchange) cancelRequest(why session.End) {
	if handler := x.rc.handler; handler != nil {
		handler.Abandoned(x.rc)
	}
	x.rc.logInterruption(why)
	x.releaseRequest(why)
}

// cancelRequestUnlogged cancels the current request without writing the access log. The caller sends an error response,
// which is logged instead.
func (x *exchange) cancelRequestUnlogged(why session.End) {
	x.rc.recordInterruption(why)
	x.releaseRequest(why)
}

func (x *exchange) releaseRequest(why session.End) {
	rc, handler := x.rc, x.rc.handler
	x.rc = nil
	rc.recycle(why)
	handler.Disconnected()
}
