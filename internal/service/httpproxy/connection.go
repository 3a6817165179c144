package httpproxy

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// A connection runs one exchange at a time on a socket to a backend, and belongs to its loop. The next request replaces
// the whole exchange, and a retry the whole socket.
type connection struct {
	h       *Handler
	pool    *pool
	w       *session.Worker
	backend *backend
	lease   upstream.Lease // counts the socket, and the request under way
	dial    outcomes.Dial  // while a client waits for a connection
	socket
	exchange
}

// A socket is the state that lasts from a dial to the close.
type socket struct {
	t           session.Transport // nil before it is dialed
	since       time.Time         // when it was dialed, or became idle
	expires     int64             // see Options.MaxAge; in monotonic nanoseconds, 0 for never
	idleTimeout time.Duration     // how long it may stay idle
	entry       *poolEntry        // nil until it is first idle
	login       *login            // nil unless it is private
	trust       any               // see Options.Trust
	client      netip.Addr        // whom a tunnel has named for it; zero for other backends
	mark        reuse.Mark        // of the loop when it was dialed
	announced   bool              // the backend has said that it outlasts idleTimeout
	connected   bool              // the dial has succeeded
	reused      bool              // it has carried a request
	inherited   bool              // the old process has dialed it, perhaps with other settings: it enters no pool
}

// An exchange is the state of one request and its response.
type exchange struct {
	v           httpsite.Requester // nil while the connection is idle
	visit       httpsite.Visit     // v if that is a client; nil for a subrequest, which has no body and no backpressure
	site        *site
	host        []byte // the authority in the client's request
	public      []byte // the public host, if the backend has been told it
	req         requestInfo
	requestSent bool            // all of it has been sent
	stalled     bool            // the backend takes no more of its body
	early       *buffers.Buffer // what is sent once the backend is connected
	buffer      *bodyBuffer     // what follows early; nil unless the body is buffered
	unacked     *buffers.Buffer // what was sent on a new connection, until the backend has it; nil if it must not be repeated
	requestHead []byte          // the head, if a redirect or a status may have it sent again
	trailers    *trailers       // of a chunked body; nil for others
	redirect    *redirect       // the last one that was followed; nil without

	// Of the response.
	held         *buffers.Buffer // an unfinished head
	body         http1.Body
	responding   bool // its head has been sent to the client
	keepAlive    bool // another request can follow
	dechunk      bool // the client is to get the body without chunks
	duplex       bool // the backend gets the rest of the request body although it has responded
	responseDone bool // the response is complete, and the request body is not
	throttled    bool // the client has read more slowly than the backend wrote
}

const (
	// continueTimeout is how long a backend has to respond to Expect: 100-continue, which many ignore.
	continueTimeout = time.Second
	// maxHead limits a response head, and maxEarly what is buffered of a request until the backend is connected, in bytes.
	maxHead  = 1 << 20
	maxEarly = 64 << 10
)

// begin gives c a request.
func (c *connection) begin(s *site, v httpsite.Requester, visit httpsite.Visit, r *http1.Request) {
	c.exchange = exchange{v: v, visit: visit, site: s, host: append(c.host[:0], r.Authority...), public: c.public[:0], requestHead: c.requestHead[:0]}
	if r.Chunked {
		c.trailers = &trailers{s: s, owners: session.OwnersOf(v), body: http1.BodyOf(r)}
	}
}

// sendBuffered sends the buffered part of the request to the backend.
func (c *connection) sendBuffered() {
	if c.visit != nil && c.visit.CheckReset() {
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
	if x.visit != nil {
		x.visit.Resume()
	}
}

// armTimeout bounds the wait for the backend. While it is the client's turn to send, there is no limit here.
func (c *connection) armTimeout() {
	c.stalled = c.connected && !c.requestSent && c.t.Over()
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
	case c.v == nil: // such as a 408, before the backend closes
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
		if c.visit != nil {
			c.forwardInterim(r)
		}
	}
}

// forwardInterim passes an interim response on, but no second 100.
func (c *connection) forwardInterim(r *http1.Response) {
	if r.Status == 100 {
		if c.req.continueSent {
			return
		}
		c.req.expectsContinue, c.req.continueSent = false, true
		c.armTimeout()
	}
	c.visit.Inform(r.Status, r.Reason, c.site.responseFields(c, r))
}

// forwardResponse forwards the head of the final response, and in, which follows it.
func (c *connection) forwardResponse(r *http1.Response, in []byte) {
	if r.Status == 101 {
		c.switchProtocols(r, in)
		return
	}
	if c.followRedirect(r) {
		return
	}
	c.logAttempt(nil)
	c.lease.Endpoint().Answered(r.Status, c.waited())
	if c.lease.Responded(r.Status); c.retryElsewhere(r.Status) {
		return
	}
	c.h.o.Outcomes.Respond(httpsite.OriginOf(c.v), r.Status)
	c.t.SetTimeout(0)
	c.responding, c.body = true, r.Body()
	if c.req.head {
		c.body = http1.Body{}
	} else if c.backend.isGRPC {
		c.body.AllowLongTrailers()
	}
	c.dechunk = c.req.http10 && r.Chunked
	c.keepAlive = r.Minor > 0 && !r.HasToken("Connection", "close") && !r.HasToken("Proxy-Connection", "close") && !c.h.o.NoKeepAlive && c.redirect == nil
	c.keepAlive = c.keepAlive && (r.Status != 204 || !r.Chunked && r.ContentLength <= 0) // else something may follow
	c.idleTimeout, c.announced = c.h.idleTimeoutOf(r)
	// After an error or a redirect nobody wants the body, and a client that waits for 100 will not send it. A gRPC call
	// ends with its response.
	if c.duplex = c.visit != nil && r.Status < 300 && !c.req.expectsContinue && !c.backend.isGRPC; c.duplex {
		c.visit.Duplex()
	}
	fields := c.site.responseFields(c, r)
	if r.Status == 206 && c.retryWithoutRange(fields) {
		return
	}
	c.v.Respond(r.Status, r.Reason, fields, c.isUnframed())
	c.forwardBody(in)
}

// isUnframed reports whether the client's response ends with its connection.
func (c *connection) isUnframed() bool { return c.dechunk || c.body.Endless() }

// forwardBody forwards the next bytes of the response body.
func (c *connection) forwardBody(in []byte) {
	n := 0
	for n < len(in) && !c.body.Done() {
		data, m, err := c.body.Next(in[n:])
		if err != nil {
			c.onBodyError(errors.Unwrap(err)) // without the status, which is for a client's request
			return
		}
		if n += m; c.dechunk && len(data) > 0 {
			c.v.Write(data)
		}
	}
	if !c.dechunk && n > 0 {
		c.v.Write(in[:n])
	}
	if !c.body.Done() {
		c.pauseIfClientSlow()
		return
	}
	c.keepAlive = c.keepAlive && n == len(in)
	c.endResponse()
}

// endResponse ends the visit behind a complete response, or once the backend has the request body too.
func (c *connection) endResponse() {
	if c.requestSent || !c.duplex {
		c.finishRequest().End()
		return
	}
	if c.responseDone = true; c.isUnframed() {
		c.visit.CloseWrite()
	}
}

// pauseIfClientSlow stops reading while the client is slow.
func (c *connection) pauseIfClientSlow() {
	if c.visit != nil && c.visit.Over() {
		c.throttled = c.throttled || !c.visit.IsWaitingForCompressor()
		c.t.Pause()
	}
}

// finishRequest detaches the request, whose response is complete, and keeps the connection alive if it can.
func (c *connection) finishRequest() httpsite.Requester {
	v := c.v
	c.v, c.visit, c.reused = nil, nil, true
	isReusable := c.endRequest() && c.isIntact()
	c.lease.Idle()
	switch {
	case !isReusable || c.lease.Endpoint().Drained():
		c.close()
	case c.login != nil && c.login.hasClient:
		c.t.SetTimeout(0)
	case c.login != nil, c.inherited:
		c.close()
	default:
		c.since = c.w.Loop.Now()
		c.pool.put(c)
	}
	return v
}

// isIntact reports whether the loop has not panicked since the dial. A panic may leave half a request on any connection.
func (c *connection) isIntact() bool { return c.w.Reuse.Allows(c.mark) }

// close ends the connection in order. Its request, if it has one, is the caller's to finish.
func (c *connection) close() {
	c.v, c.visit = nil, nil
	c.closeSocket(session.Transport.Close)
}

// closeSocket releases the connection, and calls end for its transport, which reports no further event.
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

// Drained implements [session.Handler]: the backend has read what the client has sent.
func (c *connection) Drained() {
	switch {
	case c.v == nil:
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
	case c.v == nil:
		c.onIdleTimeout()
	case c.req.expectsContinue:
		c.req.expectsContinue, c.req.continueSent = false, true
		c.visit.Inform(100, []byte("Continue"), nil)
		c.armTimeout()
	case c.connected && c.visit == nil: // the gateway is the client that gives up
		c.lease.Endpoint().Unanswered(os.ErrDeadlineExceeded)
		c.abandon()
		c.abort(os.ErrDeadlineExceeded)
	default:
		c.fail(os.ErrDeadlineExceeded)
	}
}
