package front

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// An exchange is the server state of one HTTP/1.1 connection or HTTP/2 stream. It serves one request at a time, and
// buffers pipelined requests meanwhile. It returns to the worker's pool when the connection is upgraded or closed.
type exchange struct {
	t     session.Transport
	w     *Worker
	port  *Port
	state exchangeState

	halfClosed  bool            // The client has sent a FIN, but may still be waiting for its response.
	lastCarrier session.Carrier // lastCarrier is the kind of client that got the last response.
	bodyUnread  bool            // The current request's body has not been read to the end. See [exchange.answer].

	gen    uint32         // gen is incremented on reuse, so that a late callback can tell that its connection is gone.
	client netip.AddrPort // client caches the result of [exchange.remoteAddr].
	local  netip.AddrPort // local caches the result of [exchange.localAddr].

	in       inputBuffer    // in buffers the input that has not been served yet.
	progress http1.Progress // progress records how far an incomplete request head has been parsed.
	mark     reuse.Mark     // mark is bookkeeping for the pool of exchanges. Its position in the struct avoids padding.
	isTuned  bool           // An earlier request may have left its route's send rate and queue limit. See [untune].

	idleTimes

	// A resource reserved for the current client, such as an authenticated backend connection, or nil.
	companion *companion

	// In stateReady, at most one of the next two fields owns the current request and gets the connection's events.
	rc   *requestContext // Set while an HTTP handler, such as the proxy or the file server, serves the request.
	held Holder          // Set while the [Extension] serves the request, and cannot respond yet.

	// The remaining fields describe the current request.
	requestStart time.Time     // requestStart is when the request head was complete.
	record       *AccessRecord // record is the access log record, or nil if there is no access log.
	requestID    string        // requestID is empty unless Options.RequestIDHeader is set.
	admission    admission
	handshake    *backendHandshake // handshake is nil unless the WebSocket handshake has been forwarded to a backend.
	pending      *pendingHandshake // pending is nil unless the sender of a handshake wants keepalives while it waits.
	wait         *await            // wait tracks the request body in stateReadingBody.
}

// An exchangeState says what an HTTP connection is waiting for. A waiting request stays at the front of the input
// buffer, and is parsed again when the wait is over.
type exchangeState uint8

// The states of an HTTP connection.
const (
	stateReady           exchangeState = iota // Waiting for the next request, or for the current request's handler.
	stateNew                                  // Waiting for the first request.
	stateReadingBody                          // Waiting for the rest of a request body that is being buffered.
	stateAwaitingLogin                        // Waiting for a login server, or for an old MCP stream to close.
	stateAwaitingBackend                      // Waiting for the backend's response to a handshake.
	stateDelayed                              // Waiting for a timer, during a binary upgrade or under a rate limit.
	stateBlocked                              // Waiting for the client to read the responses sent so far.
	stateDone                                 // Waiting for the connection to close.
)

// setState changes the state and updates the worker's count of new connections. Use it for any change that may leave
// stateNew or that enters stateDone.
func (x *exchange) setState(s exchangeState) {
	if x.state == stateNew {
		x.w.newConns.Add(-1)
	}
	x.state = s
	if s == stateDone {
		x.endPending()
	}
}

// Open starts serving HTTP on t, a connection or HTTP/2 stream accepted at port p, and returns the handler for its
// events. It must be called on the connection's event loop.
func (w *Worker) Open(t session.Transport, p *Port) session.Handler {
	x := w.takeExchange()
	x.t, x.w, x.port, x.state = t, w, p, stateNew
	w.newConns.Add(1)
	t.SetTimeout(x.idleTimeout())
	return x
}

// A reopenedConn is a client connection that a failed [relay] has handed back to the HTTP server. The relay either
// serves the request again by calling Data, or sends the error response that it has prepared in the worker.
type reopenedConn interface {
	Data(p []byte)
	answer() bool
}

// reopen serves HTTP on t again after a relay has failed. The unanswered request keeps its ID and its keepalives, and
// the caller may fill in its admission.
func (w *Worker) reopen(t session.Transport, p *Port, id string, pending *pendingHandshake) (reopenedConn, *admission) {
	x := w.takeExchange()
	x.t, x.w, x.port, x.state = t, w, p, stateReady
	x.requestID, x.pending = id, pending
	t.SetHandler(x)
	return x, &x.admission
}

func (w *Worker) takeExchange() *exchange {
	x, mark := w.exchanges.Get()
	x.mark = mark
	return x
}

// maxIdleExchanges bounds each of a worker's free lists: exchanges, request contexts, log records and the like.
const maxIdleExchanges = 1024

// recycle returns x to the worker's pool, once its connection has closed or has been handed to another handler.
func (x *exchange) recycle() {
	w := x.w
	x.setState(stateDone)
	x.in.release(w)
	x.cancelBackendHandshake()
	x.admission.end()
	if x.companion != nil {
		x.companion.Close()
	}
	w.exchanges.Put(x, x.mark)
}

func (x *exchange) reset() { *x = exchange{gen: x.gen + 1} }

// release is called when a session has taken over the connection to send the rest of a response. It counts and logs the
// n bytes sent so far, and returns x to the pool.
func (x *exchange) release(req *request, n int, beginsSession bool) {
	x.served(req.delivery, x.w.res.Status, n, beginsSession)
	x.recycle()
}

// Data handles bytes from the client. It passes them to the request in progress, buffers them while that request waits,
// or parses them as new requests.
func (x *exchange) Data(p []byte) {
	switch {
	case x.state == stateDone:
		return
	case x.rc != nil:
		x.rc.data(p)
		return
	case x.held != nil:
		x.held.Data(p)
		return
	case x.state > stateReadingBody:
		x.appendPipelined(p)
		return
	}
	if !x.in.isEmpty() {
		p = buffers.Append(x.in.buf, p).B[x.in.start:]
	}
	if x.state == stateReadingBody {
		if !x.wait.reached(p) {
			return
		}
		x.state = stateReady
	}
	x.serveRequests(p)
}

// serveRequests serves the requests at the front of p until one is unfinished or
// takes the connection over.
func (x *exchange) serveRequests(p []byte) {
	w := x.w
	for len(p) > 0 {
		x.forgetClient()
		if x.port.Retired.Load() && !x.followReloads() {
			return
		}
		isNewHead := !x.progress.IsStarted()
		n, err := parseHead(x, p)
		switch {
		case err != nil && x.switchToHTTP2(p):
			return
		case err != nil:
			w.res.begin(delivery{})
			x.port.Faults.count(err)
			x.refused(BadRequest, nil, nil, err)
			x.w.res.refuse(err)
			x.logMalformed(p)
			x.answer()
			return
		case n == 0 && x.state != stateNew && string(p) == "\r\n": // Old clients send an extra CRLF after a request body.
			p, x.progress = nil, http1.Progress{}
			continue
		case n == 0 && x.halfClosed:
			x.end()
			return
		case n == 0:
			if isNewHead { // The timeout for a request head starts with its first byte.
				x.t.SetTimeout(w.options.HeadTimeout)
			}
			x.bufferInput(p)
			return
		}
		x.setState(stateReady)
		x.lastSession = nil
		x.in.next, x.bodyUnread = int32(n), w.req.HasBody()
		x.findClient(&w.req)
		if w.options.RequestIDHeader != "" {
			x.assignRequestID(&w.req)
		}
		req := x.begin(&w.req, p, n)
		x.asked(req)
		if x.isTuned && !untune(x, req) {
			x.delay(p)
			return
		}
		switch x.serve(req) {
		case ended:
			return
		case waits:
			if x.state == stateAwaitingLogin || x.state == stateAwaitingBackend {
				x.bufferPipelined(p)
			}
			return
		}
		w.res.pipelined = int(x.in.next) < len(p)
		if !x.answer() {
			return
		}
		p = p[x.in.next:]
		if x.t.Congested() {
			x.bufferPipelined(p)
			x.block()
			return
		}
	}
	x.awaitRequest()
}

// awaitRequest starts the keep-alive timeout once all received requests have been served. It closes the connection
// instead if the client has half-closed.
func (x *exchange) awaitRequest() {
	if x.halfClosed {
		x.end()
		return
	}
	x.in.release(x.w)
	x.t.SetTimeout(x.idleTimeout())
}

// remoteAddr returns the client's address. Asking the transport takes a system call, so that is done only once.
func (x *exchange) remoteAddr() netip.AddrPort {
	if !x.client.IsValid() {
		x.client = x.t.RemoteAddr()
	}
	return x.client
}

// localAddr returns the address that the client has connected to, and caches it to save system calls.
func (x *exchange) localAddr() netip.AddrPort {
	if !x.local.IsValid() {
		x.local = x.t.LocalAddr()
	}
	return x.local
}

// idleTimeout returns how long the connection may wait for its next request.
func (x *exchange) idleTimeout() time.Duration {
	return cmp.Or(x.keepAliveTimeout, x.port.Idle, x.w.options.IdleTimeout)
}

// end closes the connection once the queued output has been sent.
func (x *exchange) end() {
	x.setState(stateDone)
	x.in.release(x.w)
	x.t.Close()
}

// EOF handles the client's FIN. It closes the connection, unless the client may have half-closed and still wants its
// response.
func (x *exchange) EOF() {
	switch {
	case x.rc != nil:
		x.rc.eof()
	case x.state == stateAwaitingLogin && x.admission.mayHalfClose && time.Since(x.requestStart) < halfCloseWindow:
		x.halfClosed = true
	default:
		x.abandon()
		x.end()
	}
}

// abandon cancels whatever is serving the current request, because the connection is ending.
func (x *exchange) abandon() {
	if x.handshake != nil {
		x.unanswered(x.handshake.route)
		x.cancelBackendHandshake()
	}
	if x.rc != nil {
		x.cancelRequest(session.ByClient)
	}
	if h := x.held; h != nil {
		x.held = nil
		h.Cancel()
	}
}

// Drained implements [session.Handler]. The client has read the queued output, so writing can continue.
func (x *exchange) Drained() {
	if x.rc != nil {
		x.rc.drained()
		return
	}
	if x.state == stateBlocked {
		x.resume()
	}
}

// block stops reading until the client has read its responses.
func (x *exchange) block() {
	x.state = stateBlocked
	x.t.Pause()
	x.t.SetTimeout(0)
}

// resume continues reading after a wait. It serves the first buffered request again, or waits for a new one if none is
// buffered.
func (x *exchange) resume() {
	x.state = stateReady
	x.t.Resume()
	if x.in.isEmpty() {
		x.awaitRequest()
		return
	}
	x.serveBuffered()
}

// Timeout handles the connection's timer. A request in progress gets the event. Otherwise the timer means that a
// delayed request is due, the connection has been idle too long, or a request is arriving too slowly.
func (x *exchange) Timeout() {
	switch {
	case x.rc != nil:
		x.rc.timeout()
		return
	case x.held != nil && x.held.Timeout():
		return
	case x.state == stateDelayed:
		x.resume()
		return
	case x.timeOutSubrequest():
		return
	}
	if x.in.isEmpty() && x.held == nil {
		x.timeOutIdle()
		return
	}
	x.refused(Late, nil, nil, nil)
	x.abandon()
	x.setState(stateDone)
	x.t.Abort()
}

// Closed is called when the connection has ended. It cancels the request in progress, and frees x for reuse.
func (x *exchange) Closed(err error) {
	switch rc := x.rc; {
	case rc == nil:
	case rc.IsUpgraded():
		rc.sideEnded(session.Client, err)
		rc.endUpgrade(err)
	default:
		rc.EndedBy(session.Client, err)
	}
	x.abandon()
	x.recycle()
}

// delayPoll is how often a delayed request is tried again.
const delayPoll = 100 * time.Millisecond

// delay buffers the request at the front of p, and serves it again after delayPoll. It is used during a binary upgrade,
// while the client is over its rate limit, and while a rate-limited response is still being sent.
func (x *exchange) delay(p []byte) outcome {
	x.in.set(p)
	x.state = stateDelayed
	x.t.Pause()
	x.t.SetTimeout(delayPoll)
	return ended
}

// parseHead parses the request head at the front of p into the worker's request; see [http1.Request.ParseFrom].
func parseHead(x *exchange, p []byte) (n int, err error) {
	w := x.w
	limits := x.port.head(&w.options.Head)
	if s := streamOf(x); s != nil && w.req.ParseLines(p, s.LinesOf(p), limits) {
		return len(p), nil
	}
	return w.req.ParseFrom(p, &x.progress, limits)
}

// nextRequest continues a keep-alive connection after a response, and serves any pipelined requests. consumed is the
// number of buffered bytes to drop first: the finished request, if it was saved for a retry.
func (x *exchange) nextRequest(consumed int) {
	if !x.in.isEmpty() {
		x.bufferInput(x.in.bytes()[consumed:])
	}
	if x.t.Congested() {
		x.block()
		return
	}
	if !x.in.isEmpty() {
		x.t.SetTimeout(x.idleTimeout())
	}
	x.resume()
}
