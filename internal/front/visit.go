package front

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
)

// A visit is one request at an HTTP handler, such as the proxy or the file server. It combines the roles of net/http's
// ResponseWriter and request body. It is listed as a session until the response or the upgraded connection ends, and
// the worker then reuses it.
type visit struct {
	session.Entry
	delivery
	w       *Worker
	x       *exchange
	visitor httpsite.Visitor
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

var _ httpsite.Visit = (*visit)(nil)

func (w *Worker) takeVisit() *visit {
	v, mark := w.visits.Get()
	v.w, v.mark, v.Entry = w, mark, session.Entry{}
	return v
}

// recycle removes the finished request from the worker's lists and returns v to the pool. It is not reused before the
// event loop's current callback has returned.
func (v *visit) recycle(why session.End) {
	if v.x != nil {
		v.x.respondedAt = v.w.Loop.Now().Sub(epoch)
	}
	w := v.w
	v.expiry.disarm()
	v.Ends(why)
	v.stopWaking()
	v.stopWatching()
	if !v.IsListed() { // Admin requests and those of resumable streams are not listed.
		v.ReleaseLimits()
	} else {
		w.Answered(v)
		w.Remove(v)
	}
	w.visits.Put(v, v.mark)
}

func (v *visit) reset() {
	if cap(v.target) > maxPooledTarget {
		v.target = nil
	}
	// Preserve Entry, so that code which still points to v can see that the request has ended.
	w, target, entry := v.w, v.target[:0], v.Entry
	credentials := v.terms.Credentials[:0]
	*v = visit{}
	v.w, v.target, v.Entry, v.terms.Credentials = w, target, entry, credentials
}

// Tunnels reports whether the response was 101, after which bytes are copied in both directions.
func (v *visit) Tunnels() bool { return v.status == 101 }

// Served returns the service's handler for this request, a [httpsite.Visitor].
func (v *visit) Served() any { return v.visitor }

// Connection returns the client's connection.
func (v *visit) Connection() session.Transport { return v.x.t }

// HasBacklog reports whether output is queued because the client reads too slowly.
func (v *visit) HasBacklog() bool { return session.IsBehind(v.x.t) }

// IsWaiting reports whether the request is waiting for a backend to become available.
func (v *visit) IsWaiting() bool { return v.visitor != nil && v.visitor.IsWaiting() }

// Evict ends a request that cannot survive a binary upgrade. A WebSocket gets close code 1012.
func (v *visit) Evict() { v.Close(wsproto.CodeServiceRestart, "") }

// Kind returns whether v is currently an upgraded connection, a pending handshake or a plain HTTP request.
func (v *visit) Kind() session.Kind {
	switch {
	case v.Tunnels():
		return session.KindBridge
	case v.wantsUpgrade && v.status == 0:
		return session.KindHandshake
	}
	return session.KindRequest
}

// Drain ends the request during a graceful shutdown, with code if it is a WebSocket. It always reports true.
func (v *visit) Drain(code wsproto.Code) bool {
	v.Close(code, "")
	return true
}

// Request returns the parsed request. It returns nil once the initial call to the HTTP handler has returned.
func (v *visit) Request() *session.Request { return v.request }

// Worker returns the worker of the event loop that serves the request.
func (v *visit) Worker() *session.Worker { return v.w.Worker }

// RemoteAddr returns the client's address, or the zero value once the request has ended and v has been cleared for
// reuse.
func (v *visit) RemoteAddr() netip.AddrPort {
	if v.x == nil {
		return netip.AddrPort{}
	}
	return v.x.remoteAddr()
}

// LocalAddr returns the address that the client has connected to.
func (v *visit) LocalAddr() netip.AddrPort { return v.x.localAddr() }

// Reply returns the response for the handler to fill in. All requests on an event loop share this object, so each call
// resets it, except during the initial call to the HTTP handler.
func (v *visit) Reply() *http1.Reply {
	if v.request == nil {
		v.w.res.begin(v.delivery)
	}
	return &v.w.res.Reply
}

// Answer sends the complete response that the handler has put into [visit.Reply], and ends the request.
func (v *visit) Answer() {
	if v.deferEnd(callAnswered) {
		return
	}
	x, retryLen := v.x, v.retryLen
	x.visit = nil
	v.finishWithReply()
	if x.answer() {
		x.nextRequest(retryLen)
	}
}

// finishWithReply finalizes the headers and compression of the response that the handler has filled in, and frees v.
// The caller sends the response.
func (v *visit) finishWithReply() {
	r := &v.w.res
	v.editReply()
	r.close = v.isLast() || v.http10 // This response has no keep-alive header, which HTTP/1.0 would need.
	// Do not close the connection after an HTTP handler has refused a handshake, even under load.
	r.upgrade = false
	r.HTTP10 = v.http10
	if v.offer.Enabled {
		v.compressReply()
	}
	if !r.isHead {
		v.Tunnelled(0, len(r.Body))
	}
	v.recycle(session.ByServer)
}

// editReply applies the route's configured response headers to the response that the handler has prepared.
func (v *visit) editReply() {
	if r := &v.w.res; v.route != nil {
		r.Fields, r.edited = v.route.SiteResponse.Apply(r.Fields, headers.Login{}), true
	}
}

// isLast reports whether the connection closes after this response, because the client expects that or the gateway is
// shutting down.
func (v *visit) isLast() bool { return v.mustClose() || v.isDraining() }

func (v *visit) isDraining() bool { return v.Route().Leaving.Load() || v.Route().Draining.Load() }

// mustClose reports whether the client expects the connection to end with this response.
func (v *visit) mustClose() bool {
	x := v.x
	pipelined := v.hasEarlyBytes || len(x.in.bytes()) > v.retryLen
	isLastBeforeFIN := x.halfClosed && !pipelined
	return v.close || isLastBeforeFIN
}

// Duplex declares that the handler keeps reading the request body while it responds. Without it, a response that starts
// before the end of that body closes the connection.
func (v *visit) Duplex() { v.duplex = true }

// Switch implements [httpsite.Visit]. It sends the backend's 101 and starts copying bytes in both directions. first is
// the data that the backend has sent after its 101.
func (v *visit) Switch(reason []byte, fields []http1.Field, server session.Transport, first []byte) {
	v.countResponse(101)
	v.inner.noteResponse(101, fields)
	v.close = true
	protocol, _ := http1.Find(fields, "Upgrade")
	counted := session.Unframed
	if http1.EqualFold(protocol, "websocket") {
		v.frames.state, counted = passOpen, session.Frames
		v.clientFrames = new(wsproto.Cursor)
	}
	v.frames.signals = v.frames.signals.negotiate(fields, first, v.w.options.Heartbeats && !v.w.noHeartbeats.Load())
	v.expiry.arm(v, &v.Entry, 0)
	x := v.x
	v.w.Out = appendHead(v.w.Out[:0], 101, reason, v.withRenewed(fields))
	x.t.Write(append(v.w.Out, '\r', '\n'))
	x.t.SetTimeout(0)
	v.join(&v.Entry, x.t, server, v.frames.state == passOpen)
	x.t.SetHandler(upgradedClient{x})
	client := v.throttle(upgradedClient{x}, counted, nil)
	v.watchSilence()
	v.greet(v)
	backend := bridgedServer{&v.server, v}
	backend.recordStart()
	server.SetHandler(backend)
	if len(first) > 0 {
		backend.Data(first)
	}
	if p := x.in.bytes(); p != nil {
		early := x.in.take()
		x.t.Resume()
		p = p[v.retryLen:]
		if len(p) > 0 { // The client has sent data without waiting for the 101.
			client.Data(p)
		}
		v.w.Reuse.Release(early)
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
func (v *visit) CloseWrite() {
	v.close = true
	v.finishBody()
	v.setUnframed(false)
	v.x.t.CloseWrite()
}

// Pause stops reading the request body until Resume is called, to apply backpressure to the client.
func (v *visit) Pause() {
	v.paused = true
	v.x.t.Pause()
	v.restartBodyTimer()
}

// Resume continues reading from the client after Pause, unless too much pipelined input is buffered.
func (v *visit) Resume() {
	v.paused = false
	if !v.x.hasFullPipeline() {
		v.x.t.Resume()
	}
	v.restartBodyTimer()
}

// End implements [httpsite.Visit]. It completes the response, and continues with the connection's next request.
func (v *visit) End() {
	if v.deferEnd(callEnded) || v.postponeEnd() {
		return
	}
	x, closes, retryLen := v.x, v.mustClose() || v.x.bodyUnread, v.retryLen
	v.finishBody()
	v.setUnframed(false)
	x.settled(v.route)
	if v.isDraining() { // The headers may have promised keep-alive before the drain began.
		x.keep = reuseGrace
	}
	v.logAccess()
	v.recycle(session.ByServer)
	x.visit, x.since = nil, time.Time{}
	if closes {
		x.end()
		return
	}
	x.nextRequest(retryLen)
}

// SetVisitor makes other the handler for the request's further events, such as body data or a disconnect.
func (v *visit) SetVisitor(other httpsite.Visitor) { v.visitor = other }

// maxRetries is how often a request is retried. Two retries allow for a backend that closes an idle connection, and
// then the next one as it shuts down.
const maxRetries = 2

// mayRetry reports whether the request can be served again: its bytes are still buffered, no call into its handler is
// in progress, and retries are left.
func (v *visit) mayRetry() bool {
	return v.retryLen > 0 && v.call == callNone && v.x.admission.retries < maxRetries
}

// Retry serves the request again from the start. It reports false if the response has begun, the request cannot safely
// be repeated, or the retries are used up.
func (v *visit) Retry() bool {
	x := v.x
	if !v.mayRetry() || v.status != 0 {
		return false
	}
	v.recycle(session.ByServer)
	x.visit = nil
	x.admission.retries++
	x.logBackend(session.BackendUse{Errors: 1, Error: "lost"})
	x.resume()
	return true
}

// IsRetry reports whether the request is being served again after a failed attempt.
func (v *visit) IsRetry() bool { return v.x.admission.retries > 0 }
