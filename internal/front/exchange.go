package front

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// An exchange is an HTTP/1.1 connection on its loop, or a stream of HTTP/2. It reads one request at a time, and responses
// leave in the order of their requests: what arrives behind a request that is not yet answered waits. An exchange ends
// when the connection is upgraded or closed, and the worker reuses it.
type exchange struct {
	t     session.Transport
	w     *Worker
	port  *Port
	state exchangeState

	halfClosed   bool // the client sends no more, and may wait for its response
	lastEmulated bool // the last response belonged to an emulated WebSocket
	bodyUnread   bool // the body of the current request has not been read to the end; see [exchange.answer]

	gen    uint32         // differs for each connection that this exchange is used for
	client netip.AddrPort // see [exchange.remoteAddr]
	local  netip.AddrPort // see [exchange.localAddr]

	held      *buffers.Buffer // ends with the bytes that are not served yet; nil when there are none. See held.go
	heldStart int32           // is where they begin
	progress  http1.Progress  // of the incomplete head among them
	keep      time.Duration   // is the http.keepalive.timeout of the last route; 0 is that of the port

	respondedAt time.Duration // when a site last finished a response, from epoch; 0 for never. See [reuseGrace]

	lastSession *emulation.WebSocket // is the emulated WebSocket of the last request; nil for none. See [exchange.timeOutIdle]

	companion *companion // ends with the connection, or when that carries another client; nil for none

	// In stateReady, at most one of these owns the current request. It then gets the events of the connection.
	visit *visit    // is a request at a site
	up    *upload   // is a request that brings messages of an emulated WebSocket
	poll  *longPoll // is a request that waits for messages of one

	// The current request.
	since     time.Time  // is when its head was complete
	record    *Served    // is its line of the access log; nil without a log
	requestID string     // is empty without Options.RequestIDHeader
	next      int32      // is where the next request begins in the bytes at hand
	mark      reuse.Mark // of the exchange; here it takes no space
	admission admission
	handshake *backendHandshake // asks its backend; nil for most
	pending   *pendingHandshake // nil unless it is a handshake whose sender wants signs of life
	wait      *await            // tracks its body in stateReadingBody
	tried     []string          // are the members to which it was relayed in vain
}

// An exchangeState is what an exchange waits for. In the states that wait with a request, that stands at the front of
// held, and is parsed again when the wait is over.
type exchangeState uint8

const (
	stateReady           exchangeState = iota // for the next request, or for the owner of the current one
	stateNew                                  // for the first request
	stateReadingBody                          // for the rest of a body that is collected
	stateAwaitingLogin                        // for a login server
	stateAwaitingBackend                      // for the backend's response to a handshake
	stateDelayed                              // for its timer: a binary upgrade is under way, or the client is over its rate
	stateBlocked                              // for the client to read the responses so far
	stateDone                                 // for the end of the connection
)

// setState is for changes that may end stateNew, in which the worker counts the connection, or that end the exchange.
func (x *exchange) setState(s exchangeState) {
	if x.state == stateNew {
		x.w.silent.Add(-1)
	}
	if x.state = s; s == stateDone {
		x.endPending()
	}
}

// Open starts an exchange on a new connection or HTTP/2 stream, and returns it as the handler of its events. Package
// gateway/accept calls it on the connection's loop.
func (w *Worker) Open(t session.Transport, p *Port) session.Handler {
	x := w.takeExchange()
	x.t, x.w, x.port, x.state = t, w, p, stateNew
	w.silent.Add(1)
	t.SetTimeout(x.idleTimeout())
	return x
}

func (w *Worker) takeExchange() *exchange {
	x, mark := w.exchanges.Get()
	x.mark = mark
	return x
}

// maxIdleExchanges bounds what a worker keeps for reuse.
const maxIdleExchanges = 1024

// recycle frees the exchange for reuse. The transport has another handler, or has ended.
func (x *exchange) recycle() {
	w := x.w
	x.setState(stateDone)
	x.releaseHeld()
	x.cancelBackendHandshake()
	x.admission.end()
	if x.companion != nil {
		x.companion.Close()
	}
	w.exchanges.Put(x, x.mark)
}

func (x *exchange) reset() { *x = exchange{gen: x.gen + 1} }

// Data implements [session.Handler].
func (x *exchange) Data(p []byte) {
	switch {
	case x.state == stateDone:
		return
	case x.visit != nil:
		x.visit.data(p)
		return
	case x.up != nil:
		x.uploading(p)
		return
	case x.poll != nil, x.state > stateReadingBody:
		x.parking(p)
		return
	}
	if x.held != nil {
		p = buffers.Append(x.held, p).B[x.heldStart:]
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
			x.refuse(err)
			x.logMalformed(p)
			x.answer()
			return
		case n == 0 && x.state != stateNew && string(p) == "\r\n": // belongs to the content before, for old clients
			p, x.progress = nil, http1.Progress{}
			continue
		case n == 0 && x.halfClosed:
			x.end()
			return
		case n == 0:
			if isNewHead { // its timeout starts with its first byte
				x.t.SetTimeout(w.options.HeadTimeout)
			}
			x.hold(p)
			return
		}
		x.setState(stateReady)
		x.lastSession = nil
		x.next, x.bodyUnread = int32(n), w.req.HasBody()
		x.findClient(&w.req)
		if w.options.RequestIDHeader != "" {
			x.assignRequestID(&w.req)
		}
		req := x.begin(&w.req, p, n)
		x.asked(req)
		switch x.serve(req) {
		case ended:
			return
		case waits:
			if x.poll != nil {
				x.park(p[x.next:])
			} else if x.state == stateAwaitingLogin || x.state == stateAwaitingBackend {
				x.park(p)
			}
			return
		}
		w.res.pipelined = int(x.next) < len(p)
		if !x.answer() {
			return
		}
		p = p[x.next:]
		if x.t.Over() {
			x.park(p)
			x.block()
			return
		}
	}
	x.awaitRequest()
}

// awaitRequest follows the last request at hand.
func (x *exchange) awaitRequest() {
	if x.halfClosed {
		x.end()
		return
	}
	x.releaseHeld()
	x.t.SetTimeout(x.idleTimeout())
}

// remoteAddr returns the client's address. Asking the transport takes a system call, so that is done only once.
func (x *exchange) remoteAddr() netip.AddrPort {
	if !x.client.IsValid() {
		x.client = x.t.RemoteAddr()
	}
	return x.client
}

// localAddr is remoteAddr for the address that the client has connected to.
func (x *exchange) localAddr() netip.AddrPort {
	if !x.local.IsValid() {
		x.local = x.t.LocalAddr()
	}
	return x.local
}

// idleTimeout bounds the wait for the next request.
func (x *exchange) idleTimeout() time.Duration {
	return cmp.Or(x.keep, x.port.Idle, x.w.options.IdleTimeout)
}

// end closes the connection after what is queued.
func (x *exchange) end() {
	x.setState(stateDone)
	x.releaseHeld()
	x.t.Close()
}

// EOF implements [session.Handler].
func (x *exchange) EOF() {
	switch {
	case x.visit != nil:
		x.visit.eof()
	case x.state == stateAwaitingLogin && x.admission.mayHalfClose && time.Since(x.since) < halfCloseWindow:
		x.halfClosed = true
	default:
		x.abandon()
		x.end()
	}
}

// abandon ends the sessions whose request is cut short.
func (x *exchange) abandon() {
	if x.handshake != nil {
		x.unanswered(x.handshake.route)
		x.cancelBackendHandshake()
	}
	if x.visit != nil {
		x.abandonVisit(session.ByClient)
	}
	if p := x.poll; p != nil {
		x.poll = nil
		p.Abort()
	}
	if x.up != nil {
		x.up.Abort(nil)
		x.endUpload()
	}
}

// Drained implements [session.Handler]: the client has read its answers and may have
// more of them.
func (x *exchange) Drained() {
	if x.visit != nil {
		x.visit.drained()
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

// resume ends a wait, and goes on with the request at the front of held, or with the next one to come.
func (x *exchange) resume() {
	x.state = stateReady
	x.t.Resume()
	if x.held == nil {
		x.awaitRequest()
		return
	}
	x.serveHeld()
}

// Timeout implements [session.Handler]: no request came, or it took too long, or the
// session whose poll waits here has something to do.
func (x *exchange) Timeout() {
	switch {
	case x.visit != nil:
		x.visit.timeout()
		return
	case x.poll != nil:
		x.poll.Timeout()
		return
	case x.up != nil && x.up.IsThrottled():
		if x.up.Wake() {
			x.uploading(nil)
		}
		return
	case x.state == stateDelayed:
		x.resume()
		return
	case x.timeOutSubrequest():
		return
	}
	if x.held == nil && x.up == nil {
		x.timeOutIdle()
		return
	}
	x.refused(Late, nil, nil, nil)
	x.abandon()
	x.setState(stateDone)
	x.t.Abort()
}

// Closed implements [session.Handler].
func (x *exchange) Closed(err error) {
	switch v := x.visit; {
	case v == nil:
	case v.Tunnels():
		v.sideEnded(session.Client, err)
		v.endUpgrade(err)
	default:
		v.EndedBy(session.Client, err)
	}
	x.abandon()
	x.recycle()
}

// delayPoll is how often a delayed request is tried again.
const delayPoll = 100 * time.Millisecond

// delay has the request at the front of p wait for the new process or for its client's rate limit, and be served anew.
func (x *exchange) delay(p []byte) outcome {
	x.keepBytes(p)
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

// nextRequest continues the connection after a visit. It drops the first answered bytes of held, which are the request if
// that was kept for a retry, and serves pipelined requests.
func (x *exchange) nextRequest(answered int) {
	if x.held != nil {
		x.hold(x.heldBytes()[answered:])
	}
	if x.t.Over() {
		x.block()
		return
	}
	if x.held != nil {
		x.t.SetTimeout(x.idleTimeout())
	}
	x.resume()
}
