package front

import (
	"errors"
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// data handles bytes from the client: the request body, pipelined requests, or the traffic of an upgraded connection.
func (v *visit) data(p []byte) {
	if v.Tunnels() {
		v.fromClient(p)
		return
	}
	x, wasDone := v.x, v.bodyDone
	v.beginCall()
	rest := v.forwardBody(p)
	if x.visit == v && v.bodyDone && !wasDone {
		v.bodyDoneAt = time.Now()
	}
	if x.visit == v && len(rest) > 0 {
		x.parkMore(rest)
	}
	v.endCall()
}

// forwardBody gives the handler the part of p that is request body, and returns the rest.
func (v *visit) forwardBody(p []byte) (rest []byte) {
	x := v.x
	if v.bodyDone {
		return p
	}
	n := 0
	for n < len(p) && !v.body.Done() {
		data, m, err := v.body.Next(p[n:])
		n, v.bodySize = n+m, v.bodySize+int64(len(data))
		if err == nil && exceeds(v.bodySize, v.maxBody) {
			err = ErrBodyTooLarge
		}
		if err != nil {
			v.failBody(err)
			return nil
		}
	}
	v.bodyDone = v.body.Done()
	x.bodyUnread = !v.bodyDone
	v.Tunnelled(n, 0)
	x.t.SetTimeout(v.bodyTimeout())
	v.restartHalfCloseTimer()
	v.visitor.Content(p[:n], v.bodyDone)
	return p[n:]
}

// Splice moves request body bytes from the client's socket fd to the backend with splice(2), and returns how many. It
// returns 0 if they have to be read normally, as for chunk framing or a body over the limit. It implements
// engine.Splicer.
func (x *exchange) Splice(fd int) int {
	v := x.visit
	if v == nil || x.state == stateDone || v.Tunnels() {
		return 0
	}
	site := v.proxy()
	n := v.body.Ahead()
	if site == nil || n == 0 || exceeds(v.bodySize+int64(n), v.maxBody) {
		return 0
	}
	moved := site.SpliceContent(fd, n)
	if moved > 0 {
		v.body.Skip(moved)
		v.bodySize += int64(moved)
		v.Tunnelled(moved, 0)
		v.data(nil)
	}
	return moved
}

// resetPoll is how often a paused client is checked for a TCP reset while its request is queued for a backend.
const resetPoll = 200 * time.Millisecond

// bodyTimeout returns how long to wait for more of the request body, or 0 for no timer. While reading is paused and the
// request waits for a backend, it returns the interval at which the client is checked for a TCP reset.
func (v *visit) bodyTimeout() time.Duration {
	switch {
	case v.bodyDone:
		return 0
	case !v.paused && v.route.GRPC:
		return 0
	case !v.paused:
		return contentTimeout
	case v.IsWaiting():
		return resetPoll
	}
	return 0
}

func (v *visit) restartBodyTimer() {
	if !v.bodyDone {
		v.x.t.SetTimeout(v.bodyTimeout())
	}
}

// CheckReset reports whether the client has reset its connection while reading is paused, which would otherwise go
// unnoticed.
func (v *visit) CheckReset() bool { return v.paused && v.x.t.CheckReset() }

// failBody ends a request whose body is malformed, truncated or too large. The client gets an error status unless the
// response has begun.
func (v *visit) failBody(err error) {
	x, d := v.x, v.delivery
	x.port.Faults.count(err)
	if !errors.Is(err, io.ErrUnexpectedEOF) { // An unexpected EOF only means that the client has left.
		x.refused(BadRequest, v.route, nil, err)
		v.EndedBy(session.Gateway, err)
	}
	if v.status != 0 {
		v.cancel(session.ByFault)
		return
	}
	x.abandonVisitUnlogged(session.ByFault)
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
func (v *visit) eof() {
	x := v.x
	switch {
	case v.Tunnels():
		v.sideEnded(session.Client, nil)
		v.Ends(session.ByClient)
		v.client.EOF()
	case !v.bodyDone:
		v.failBody(io.ErrUnexpectedEOF)
	case v.outlastsHalfClose() || min(time.Since(x.since), time.Since(v.bodyDoneAt)) < halfCloseWindow:
		x.halfClosed = true
		v.beginCall()
		v.onHalfClose()
		v.endCall()
	default:
		v.cancel(session.ByClient)
	}
}

// onHalfClose handles a half-close that follows a complete request.
func (v *visit) onHalfClose() {
	if v.outlastsHalfClose() && v.call == callActive {
		v.visitor.HalfClosed()
	}
	v.restartHalfCloseTimer()
}

func (v *visit) outlastsHalfClose() bool { return v.visitor != nil && v.visitor.OutlastsHalfClose() }

// isHalfClosed reports whether the client has half-closed after a complete request.
func (v *visit) isHalfClosed() bool { return v.x.halfClosed && v.bodyDone }

// restartHalfCloseTimer restarts the timeout within which the response to a half-closed client must make progress. The
// client may have closed its socket altogether, which only a write would show.
func (v *visit) restartHalfCloseTimer() {
	if v.isHalfClosed() && !v.outlastsHalfClose() {
		v.x.t.SetTimeout(halfCloseLinger)
	}
}

// drained resumes the writing of the response or of the proxied bytes, because the client has read the queued output.
func (v *visit) drained() {
	if v.Tunnels() {
		v.client.Drained()
		return
	}
	v.restartHalfCloseTimer()
	if !v.Over() {
		v.visitor.Drained()
	}
}

// endUpgrade closes the backend's side of an upgraded connection whose client is gone. It detaches the backend's event
// handler first, because v is freed before that connection has closed.
func (v *visit) endUpgrade(err error) {
	if server, ok := v.server.Conn.(session.Transport); ok {
		server.SetHandler(session.Ignore{})
	}
	v.client.Closed(err)
}

// abandonVisit cancels the current request because its client has left or is being disconnected. It writes the access
// log, and notifies the handler.
func (x *exchange) abandonVisit(why session.End) {
	if visitor := x.visit.visitor; visitor != nil {
		visitor.Abandoned(x.visit)
	}
	x.visit.logInterruption(why)
	x.dropVisit(why)
}

// abandonVisitUnlogged cancels the current request without writing the access log. The caller sends an error response,
// which is logged instead.
func (x *exchange) abandonVisitUnlogged(why session.End) {
	x.visit.recordInterruption(why)
	x.dropVisit(why)
}

func (x *exchange) dropVisit(why session.End) {
	v, visitor := x.visit, x.visit.visitor
	x.visit = nil
	v.recycle(why)
	visitor.Left()
}
