package front

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
)

// A requestContext is one request at an HTTP handler, such as the proxy or the file server. It combines the roles of
// net/http's ResponseWriter and request body. It is listed as a session until the response or the upgraded connection
// ends, and the worker then reuses it.
type requestContext struct {
	session.Entry
	delivery
	w       *Worker
	x       *exchange
	handler loophttp.RequestHandler
	call    callState
	mark    reuse.Mark

	// These fields describe the request.
	request    *session.Request // request is nil once the initial call to the HTTP handler has returned.
	user       string
	target     []byte // target is the request's host and path, encoded as a [session.Target].
	expiry     accessDeadline
	body       http1.Body // body tracks how much of the request body is still to come.
	bodySize   int64      // bodySize counts the body bytes received so far, without chunk framing.
	maxBody    int64      // maxBody is the limit on bodySize, or 0 for no limit.
	bodyDoneAt time.Time  // bodyDoneAt is when the body was complete, if it arrived later than the head.
	// retryLen is the size of the request as buffered in exchange.in, or 0 if it cannot be retried.
	retryLen        int
	bodyDone        bool // The handler has received the whole request body.
	paused          bool // The handler has paused the reading of the request body.
	http10          bool // The client speaks HTTP/1.0.
	countsBytes     bool // The client resumes a stream by byte offset, and not by event ID.
	addsLastEventID bool // The preflight response has to allow Last-Event-ID. See request.allowLastEventID.
	hasEarlyBytes   bool // More input came with the request head, and is not in exchange.in yet.
	wantsUpgrade    bool
	terms           resume.Terms

	// These fields describe the response.
	status   int // status is 0 until the response head has been written.
	framing  framing
	offer    compression.Offer
	encoding *encoding // encoding is nil unless the body is being compressed.
	duplex   bool      // The handler keeps reading the request body while it responds.
	pacer    *pacer    // pacer is nil unless the route limits the outbound rate.
	stopWake func()    // stopWake cancels the timer that lets a rate-limited response write again. It is nil if none is running.
	bridge             // The embedded bridge copies the bytes after a 101.
}

var _ loophttp.RequestContext = (*requestContext)(nil)

func (w *Worker) takeRequestContext() *requestContext {
	rc, mark := w.requestContexts.Get()
	rc.w, rc.mark, rc.Entry = w, mark, session.Entry{}
	return rc
}

// recycle removes the finished request from the worker's lists and returns rc to the pool. rc is not reused before the
// event loop's current callback has returned.
func (rc *requestContext) recycle(why session.End) {
	if rc.x != nil {
		rc.x.respondedAt = rc.w.Loop.Now().Sub(epoch)
	}
	w := rc.w
	rc.expiry.disarm()
	rc.Ends(why)
	rc.stopWaking()
	rc.stopWatching()
	if !rc.IsListed() { // Admin requests and those of resumable streams are not listed.
		rc.ReleaseLimits()
	} else {
		w.Answered(rc)
		w.Remove(rc)
	}
	w.requestContexts.Put(rc, rc.mark)
}

func (rc *requestContext) reset() {
	if cap(rc.target) > maxPooledTarget {
		rc.target = nil
	}
	// Preserve Entry, so that code which still points to rc can see that the request has ended.
	w, target, entry := rc.w, rc.target[:0], rc.Entry
	credentials := rc.terms.Credentials[:0]
	*rc = requestContext{}
	rc.w, rc.target, rc.Entry, rc.terms.Credentials = w, target, entry, credentials
}

// IsUpgraded reports whether the response was 101, after which bytes are copied in both directions.
func (rc *requestContext) IsUpgraded() bool { return rc.status == 101 }

// Served returns the service's handler for this request, a [loophttp.RequestHandler].
func (rc *requestContext) Served() any { return rc.handler }

// Connection returns the client's connection.
func (rc *requestContext) Connection() session.Transport { return rc.x.t }

// HasBacklog reports whether output is queued because the client reads too slowly.
func (rc *requestContext) HasBacklog() bool { return session.IsBehind(rc.x.t) }

// IsWaiting reports whether the request is waiting for a backend to become available.
func (rc *requestContext) IsWaiting() bool { return rc.handler != nil && rc.handler.IsWaiting() }

// Evict ends a request that cannot survive a binary upgrade. A WebSocket gets close code 1012.
func (rc *requestContext) Evict() { rc.Close(wsproto.CodeServiceRestart, "") }

// Kind returns whether the request is currently an upgraded connection, a pending handshake or a plain HTTP request.
func (rc *requestContext) Kind() session.Kind {
	switch {
	case rc.IsUpgraded():
		return session.KindBridge
	case rc.wantsUpgrade && rc.status == 0:
		return session.KindHandshake
	}
	return session.KindRequest
}

// Drain ends the request during a graceful shutdown, with code if it is a WebSocket. It always reports true.
func (rc *requestContext) Drain(code wsproto.Code) bool {
	rc.Close(code, "")
	return true
}

// Request returns the parsed request. It returns nil once the initial call to the HTTP handler has returned.
func (rc *requestContext) Request() *session.Request { return rc.request }

// Worker returns the worker of the event loop that serves the request.
func (rc *requestContext) Worker() *session.Worker { return rc.w.Worker }

// RemoteAddr returns the client's address, or the zero value once the request has ended.
func (rc *requestContext) RemoteAddr() netip.AddrPort {
	if rc.x == nil {
		return netip.AddrPort{}
	}
	return rc.x.remoteAddr()
}

// LocalAddr returns the address that the client has connected to.
func (rc *requestContext) LocalAddr() netip.AddrPort { return rc.x.localAddr() }

// Reply returns the response for the handler to fill in. All requests on an event loop share this object, so each call
// resets it, except during the initial call to the HTTP handler.
func (rc *requestContext) Reply() *http1.Reply {
	if rc.request == nil {
		rc.w.res.begin(rc.delivery)
	}
	return &rc.w.res.Reply
}

// SendReply sends the complete response that the handler has put into [requestContext.Reply], and ends the request.
func (rc *requestContext) SendReply() {
	if rc.deferEnd(callReplied) {
		return
	}
	x, retryLen := rc.x, rc.retryLen
	x.rc = nil
	rc.finishWithReply()
	if x.answer() {
		x.nextRequest(retryLen)
	}
}

// finishWithReply finalizes the headers and compression of the response that the handler has filled in, and frees rc.
// The caller sends the response.
func (rc *requestContext) finishWithReply() {
	r := &rc.w.res
	rc.editReply()
	r.close = rc.isLast() || rc.http10 // Close for HTTP/1.0 too, because the response has no keep-alive header.
	// Do not close the connection after an HTTP handler has refused a handshake, even under load.
	r.upgrade = false
	r.HTTP10 = rc.http10
	if rc.offer.Enabled {
		rc.compressReply()
	}
	if !r.isHead {
		rc.Tunnelled(0, len(r.Body))
	}
	rc.recycle(session.ByServer)
}

// editReply applies the route's configured response headers to the response that the handler has prepared.
func (rc *requestContext) editReply() {
	if r := &rc.w.res; rc.route != nil {
		r.Fields, r.edited = rc.route.HandlerResponse.Apply(r.Fields, headers.Login{}), true
		if rc.needsPrivate(r.Status, r.Fields) {
			r.Fields = append(r.Fields, cachePrivately)
		}
	}
}

// isLast reports whether the connection closes after this response, because the client expects that or the gateway is
// shutting down.
func (rc *requestContext) isLast() bool { return rc.mustClose() || rc.isDraining() }

func (rc *requestContext) isDraining() bool {
	return rc.w.DrainBegun.Load() || rc.Route().Draining.Load()
}

// mustClose reports whether the client expects the connection to end with this response.
func (rc *requestContext) mustClose() bool {
	x := rc.x
	pipelined := rc.hasEarlyBytes || len(x.in.bytes()) > rc.retryLen
	isLastBeforeFIN := x.halfClosed && !pipelined
	return rc.close || isLastBeforeFIN
}

// Duplex declares that the handler keeps reading the request body while it responds. Without it, a response that starts
// before the end of that body closes the connection.
func (rc *requestContext) Duplex() { rc.duplex = true }

// Switch implements [loophttp.RequestContext]. It sends the backend's 101 and starts copying bytes in both directions.
// first is the data that the backend has sent after its 101.
func (rc *requestContext) Switch(reason []byte, fields []http1.Field, server session.Transport, first []byte) {
	rc.countResponse(101)
	rc.inner.noteResponse(101, fields)
	rc.close = true
	protocol, _ := http1.Find(fields, "Upgrade")
	counted := session.Unframed
	if http1.EqualFold(protocol, "websocket") {
		rc.frames.state, counted = passOpen, session.Frames
		rc.clientFrames = new(wsproto.Cursor)
	}
	rc.frames.signals = rc.frames.signals.negotiate(fields, first, rc.w.options.Heartbeats)
	rc.expiry.arm(rc, &rc.Entry, 0)
	x := rc.x
	rc.w.Out = appendHead(rc.w.Out[:0], 101, reason, rc.withRenewed(fields))
	x.t.Write(append(rc.w.Out, '\r', '\n'))
	x.t.SetTimeout(0)
	rc.join(&rc.Entry, x.t, server, rc.frames.state == passOpen)
	x.t.SetHandler(upgradedClient{x})
	client := rc.throttle(upgradedClient{x}, counted, nil)
	rc.watchSilence()
	rc.greet(rc)
	backend := bridgedServer{&rc.server, rc}
	backend.recordStart()
	server.SetHandler(backend)
	if len(first) > 0 {
		backend.Data(first)
	}
	if p := x.in.bytes(); p != nil {
		early := x.in.take()
		x.t.Resume()
		p = p[rc.retryLen:]
		if len(p) > 0 { // The client has sent data without waiting for the 101.
			client.Data(p)
		}
		rc.w.Reuse.Release(early)
	}
	if x.halfClosed {
		client.EOF()
	}
}

// An upgradedClient handles the events of a client's connection after a backend's 101 response has been forwarded.
type upgradedClient struct{ *exchange }

// ReadsToEnd is a marker method. It makes the transport deliver all that the client has sent, even if a write to the
// client fails.
func (upgradedClient) ReadsToEnd() {}

// IsClosing reports whether the WebSocket's closing handshake has begun.
func (c upgradedClient) IsClosing() bool { return IsClosing(c.exchange) }

// CloseWrite finishes the response body and half-closes the connection. The client may go on sending.
func (rc *requestContext) CloseWrite() {
	rc.close = true
	rc.finishBody()
	rc.setUnframed(false)
	rc.x.t.CloseWrite()
}

// Pause stops reading the request body until Resume is called, to apply backpressure to the client.
func (rc *requestContext) Pause() {
	rc.paused = true
	rc.x.t.Pause()
	rc.restartBodyTimer()
}

// Resume continues reading from the client after Pause, unless too much pipelined input is buffered.
func (rc *requestContext) Resume() {
	rc.paused = false
	if !rc.x.hasFullPipeline() {
		rc.x.t.Resume()
	}
	rc.restartBodyTimer()
}

// End implements [loophttp.RequestContext]. It completes the response, and continues with the connection's next
// request.
func (rc *requestContext) End() {
	if rc.deferEnd(callEnded) || rc.postponeEnd() {
		return
	}
	x, closes, retryLen := rc.x, rc.mustClose() || rc.x.bodyUnread, rc.retryLen
	rc.finishBody()
	rc.setUnframed(false)
	x.settled(rc.route)
	if rc.isDraining() { // The headers may have promised keep-alive before the drain began.
		x.keepAliveTimeout = reuseGrace
	}
	rc.logAccess()
	rc.recycle(session.ByServer)
	x.rc, x.requestStart = nil, time.Time{}
	if closes {
		x.end()
		return
	}
	x.nextRequest(retryLen)
}

// SetRequestHandler makes other the handler for the request's further events, such as body data or a disconnect.
func (rc *requestContext) SetRequestHandler(other loophttp.RequestHandler) { rc.handler = other }

// maxRetries is the maximum number of times that a request is retried. Two retries cover a backend that closes an idle
// connection, and then closes the replacement because it is shutting down.
const maxRetries = 2

// mayRetry reports whether the request can be served again: its bytes are still buffered, no call into its handler is
// in progress, and retries are left.
func (rc *requestContext) mayRetry() bool {
	return rc.retryLen > 0 && rc.call == callNone && rc.x.admission.retries < maxRetries
}

// Retry serves the request again from the start. It reports false if the response has begun, the request cannot safely
// be repeated, or the retries are used up.
func (rc *requestContext) Retry() bool {
	x := rc.x
	if !rc.mayRetry() || rc.status != 0 {
		return false
	}
	rc.recycle(session.ByServer)
	x.rc = nil
	x.admission.retries++
	x.logBackend(session.BackendUse{Errors: 1, Error: "lost"})
	x.resume()
	return true
}

// IsRetry reports whether the request is being served again after a failed attempt.
func (rc *requestContext) IsRetry() bool { return rc.x.admission.retries > 0 }
