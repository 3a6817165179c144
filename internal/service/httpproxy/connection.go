package httpproxy

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// A connection is a backend connection that carries one request at a time. It may be used only on its event loop. The
// next request replaces the embedded exchange, and a retry replaces the embedded socket.
type connection struct {
	h       *Handler
	pool    *idlePool
	w       *session.Worker
	backend *backend
	lease   upstream.Lease // lease counts the socket and the request in flight towards the backend's load.
	dial    outcomes.Dial  // dial tracks the client's wait for a connection. It is 0 if no client waits.
	socket
	exchange
}

// A socket is the state that lasts from a dial to the close.
type socket struct {
	t           session.Transport // t is nil until the dial starts.
	since       time.Time         // since is when the socket was dialed, or last became idle.
	expires     int64             // expires is when Options.MaxAge ends, in monotonic nanoseconds, or 0 for never.
	idleTimeout time.Duration     // idleTimeout is how long the socket may stay in the idle pool.
	entry       *poolEntry        // entry is nil until the socket first enters the idle pool.
	private     *privateConn      // private is nil unless NTLM or Negotiate has tied the socket to one client.
	trust       any               // trust is the result of Options.Trust at the time of the dial.
	client      netip.Addr        // client is the client address sent through a reverse tunnel. It is zero for other backends.
	mark        reuse.Mark        // mark is taken at the dial, to detect a later panic of the loop; see isIntact.
	announced   bool              // The backend has announced its keep-alive timeout, or uses HTTP/2.
	connected   bool              // The dial has succeeded.
	reused      bool              // The socket has already carried a request.
	inherited   bool              // The previous process dialed the socket, perhaps with other settings, so it is never pooled.
}

// An exchange is the state of one request and its response.
type exchange struct {
	requester   loophttp.Requester      // requester is the request in flight, or nil while the connection is idle.
	rc          loophttp.RequestContext // rc is the requester for a client's request, and nil for a subrequest, which has no body or backpressure.
	handler     *acceptHandler
	host        []byte // host is the authority in the client's request.
	public      []byte // public is the client's host if it was forwarded to the backend, and otherwise empty.
	req         requestInfo
	requestSent bool            // The whole request has been written, or buffered in early.
	stalled     bool            // The backend has stopped reading the request body.
	early       *buffers.Buffer // early buffers the request until the backend is connected.
	buffer      *bodyBuffer     // buffer holds the body that follows early. It is nil unless request buffering applies.
	unacked     *buffers.Buffer // unacked holds a retryable request on a new connection until the backend has received it.
	requestHead []byte          // requestHead is a copy of the request head, if a redirect or a resend may need it.
	trailers    *trailers       // trailers filters the trailers of a chunked request body. It is nil for other requests.
	redirect    *redirect       // redirect is the last redirect that was followed, or nil.

	// The remaining fields describe the response.
	held         *buffers.Buffer // held buffers an incomplete response head.
	body         http1.Body
	responding   bool // The response head has been sent to the client.
	keepAlive    bool // The connection can carry another request afterwards.
	dechunk      bool // The chunk framing is removed from the response body.
	duplex       bool // The rest of the request body is still forwarded after the response has begun.
	responseDone bool // The response is complete, but the request body is not.
	throttled    bool // A slow client has paused reading from the backend.
}

const (
	// continueTimeout is how long a backend has to respond to Expect: 100-continue, which many ignore.
	continueTimeout = time.Second
	// maxHead limits the size of a response head, in bytes. maxEarly is how many bytes of a request are buffered during
	// the dial before the client is paused.
	maxHead  = 1 << 20
	maxEarly = 64 << 10
)

// begin resets the per-request state of c for the request r.
func (c *connection) begin(s *acceptHandler, v loophttp.Requester, rc loophttp.RequestContext, r *http1.Request) {
	c.exchange = exchange{requester: v, rc: rc, handler: s, host: append(c.host[:0], r.Authority...), public: c.public[:0], requestHead: c.requestHead[:0]}
	if r.Chunked {
		c.trailers = &trailers{s: s, owners: session.OwnersOf(v), body: http1.BodyOf(r)}
	}
}

// sendBuffered sends the buffered part of the request to the backend.
func (c *connection) sendBuffered() {
	if c.rc != nil && c.rc.CheckReset() {
		return
	}
	c.writeRequest(c.early.B)
	if c.reused || c.req.noRetry || !c.requestSent || c.redirect != nil {
		buffers.Put(c.early)
	} else {
		c.unacked = c.early
	}
	if c.early = nil; c.buffer != nil {
		c.drainBuffer()
		return
	}
	c.resumeClient()
	c.armTimeout()
}

func (x *exchange) resumeClient() {
	if x.rc != nil {
		x.rc.Resume()
	}
}

// armTimeout sets the timeout for the backend's response, or for its reading of the request body. No timeout applies
// here while the proxy waits for the client to send.
func (c *connection) armTimeout() {
	c.stalled = c.connected && !c.requestSent && c.t.Congested()
	switch {
	case c.responding || !c.connected:
	case c.req.expectsContinue && !c.requestSent:
		c.t.SetTimeout(continueTimeout)
	case c.requestSent || c.stalled:
		c.t.SetTimeout(c.h.o.ResponseTimeout)
	default:
		c.t.SetTimeout(0)
	}
}

// Data implements [session.Handler].
func (c *connection) Data(in []byte) {
	switch {
	case c.requester == nil: // An idle connection received data, such as a 408 before the backend closes.
		c.close()
	case c.responding:
		c.forwardBody(in)
	default:
		c.readHeads(in)
	}
}

// readHeads parses interim responses and the head of the final response.
func (c *connection) readHeads(in []byte) {
	c.Acknowledged()
	held := c.held
	if c.held = nil; held != nil {
		defer buffers.Put(held)
		in = buffers.Append(held, in).B
	}
	r := &c.pool.response
	for len(in) > 0 {
		n, err := r.ParseLoose(in)
		if err == nil && (n > maxHead || n == 0 && len(in) > maxHead) {
			err = fmt.Errorf("response head of more than %d bytes", maxHead)
		}
		if err != nil {
			c.fail(err)
			return
		}
		if n == 0 {
			c.held = buffers.Clone(in)
			return
		}
		in = in[n:]
		if r.Status >= 200 || r.Status == 101 {
			c.forwardResponse(r, in)
			return
		}
		if c.rc != nil {
			c.forwardInterim(r)
		}
	}
}

// forwardInterim forwards a 1xx response to the client, but drops a second 100 Continue.
func (c *connection) forwardInterim(r *http1.Response) {
	if r.Status == 100 {
		if c.req.continueSent {
			return
		}
		c.req.expectsContinue, c.req.continueSent = false, true
		c.armTimeout()
	}
	c.rc.Inform(r.Status, r.Reason, c.handler.responseFields(c, r))
}

// forwardResponse forwards the final response head r to the client, and then the body bytes in that followed it.
func (c *connection) forwardResponse(r *http1.Response, in []byte) {
	if r.Status == 101 {
		c.switchProtocols(r, in)
		return
	}
	if c.followRedirect(r) {
		return
	}
	c.logAttempt(nil)
	c.lease.Endpoint().RecordResponse(r.Status, c.waited())
	if c.lease.Responded(r.Status); c.retryElsewhere(r.Status) {
		return
	}
	c.h.o.Outcomes.Respond(loophttp.OriginOf(c.requester), r.Status)
	c.t.SetTimeout(0)
	c.responding, c.body = true, r.Body()
	if c.req.head {
		c.body = http1.Body{}
	} else if c.backend.isGRPC {
		c.body.AllowLongTrailers()
	}
	c.dechunk = c.req.http10 && r.Chunked
	c.keepAlive = r.Minor > 0 && !r.HasToken("Connection", "close") && !r.HasToken("Proxy-Connection", "close") && !c.h.o.NoKeepAlive && c.redirect == nil
	c.keepAlive = c.keepAlive && (r.Status != 204 || !r.Chunked && r.ContentLength <= 0) // A 204 that announces a body may really send one, which would corrupt the next response.
	c.idleTimeout, c.announced = c.h.idleTimeoutOf(r)
	// The rest of the request body is not forwarded after an error or a redirect, or if the client still waits for 100
	// Continue. A gRPC call ends with its response.
	if c.duplex = c.rc != nil && r.Status < 300 && !c.req.expectsContinue && !c.backend.isGRPC; c.duplex {
		c.rc.Duplex()
	}
	fields := c.handler.responseFields(c, r)
	if r.Status == 206 && c.retryWithoutRange(fields) {
		return
	}
	c.requester.Respond(r.Status, r.Reason, fields, c.isUnframed())
	c.forwardBody(in)
}

// isUnframed reports whether the response to the client is close-delimited: it has neither a length nor chunks.
func (c *connection) isUnframed() bool { return c.dechunk || c.body.Endless() }

// forwardBody forwards the next bytes of the response body.
func (c *connection) forwardBody(in []byte) {
	n := 0
	for n < len(in) && !c.body.Done() {
		data, m, err := c.body.Next(in[n:])
		if err != nil {
			c.onBodyError(errors.Unwrap(err)) // Unwrap drops the HTTP status, which applies only to errors in a request.
			return
		}
		if n += m; c.dechunk && len(data) > 0 {
			c.requester.Write(data)
		}
	}
	if !c.dechunk && n > 0 {
		c.requester.Write(in[:n])
	}
	if !c.body.Done() {
		c.pauseIfClientSlow()
		return
	}
	c.keepAlive = c.keepAlive && n == len(in)
	c.endResponse()
}

// endResponse ends the request after a complete response. If the request body is still being forwarded, it defers that
// until the body ends.
func (c *connection) endResponse() {
	if c.requestSent || !c.duplex {
		c.finishRequest().End()
		return
	}
	if c.responseDone = true; c.isUnframed() {
		c.rc.CloseWrite()
	}
}

// pauseIfClientSlow stops reading from the backend while the client's send queue is full.
func (c *connection) pauseIfClientSlow() {
	if c.rc != nil && c.rc.Congested() {
		c.throttled = c.throttled || !c.rc.IsWaitingForCompressor()
		c.t.Pause()
	}
}

// finishRequest detaches and returns the request, whose response is complete. It keeps the connection for reuse if
// possible, and otherwise closes it.
func (c *connection) finishRequest() loophttp.Requester {
	v := c.requester
	c.requester, c.rc, c.reused = nil, nil, true
	isReusable := c.endRequest() && c.isIntact()
	c.lease.Idle()
	switch {
	case !isReusable || c.lease.Endpoint().Drained():
		c.close()
	case c.private != nil && c.private.hasClient:
		c.t.SetTimeout(0)
	case c.private != nil, c.inherited:
		c.close()
	default:
		c.since = c.w.Loop.Now()
		c.pool.put(c)
	}
	return v
}

// isIntact reports whether the loop has not panicked since the dial. A panic may leave half a request on any
// connection.
func (c *connection) isIntact() bool { return c.w.Reuse.Allows(c.mark) }

// close closes the backend connection gracefully. The caller must finish any request in flight.
func (c *connection) close() {
	c.requester, c.rc = nil, nil
	c.closeSocket(session.Transport.Close)
}

// closeSocket releases the connection's resources, and closes its transport with end. No further events are delivered.
func (c *connection) closeSocket(end func(session.Transport)) {
	if c.release(); c.t != nil {
		c.t.SetHandler(session.Ignore{})
		end(c.t)
	}
}

// release frees the lease, the pool entry and the buffers of a connection that has ended. It is idempotent.
func (c *connection) release() {
	c.lease.Release()
	c.endDial()
	c.connected = false
	c.leavePool()
	buffers.Put(c.early)
	buffers.Put(c.held)
	c.early, c.held = nil, nil
	c.dropBuffer()
	c.Acknowledged()
}

// Drained implements [session.Handler]. It continues the request body, now that the backend's send queue has room
// again.
func (c *connection) Drained() {
	switch {
	case c.requester == nil:
	case c.buffer == nil:
		c.armTimeout()
		c.resumeClient()
	case c.early == nil:
		c.drainBuffer()
	}
}

// Timeout implements [session.Handler].
func (c *connection) Timeout() {
	switch {
	case c.requester == nil:
		c.Evict()
	case c.req.expectsContinue:
		c.req.expectsContinue, c.req.continueSent = false, true
		c.rc.Inform(100, []byte("Continue"), nil)
		c.armTimeout()
	case c.connected && c.rc == nil: // A subrequest has timed out, so the gateway itself abandons the request.
		c.lease.Endpoint().RecordNoResponse(os.ErrDeadlineExceeded)
		c.abandon()
		c.abort(os.ErrDeadlineExceeded)
	default:
		c.fail(os.ErrDeadlineExceeded)
	}
}
