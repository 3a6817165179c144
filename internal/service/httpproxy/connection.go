package httpproxy

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A connection is one to a back end, which carries one request at a time. It belongs to its loop.
type connection struct {
	h     *Handler
	pool  *pool
	w     *session.Worker
	t     session.Transport // nil before it is dialled
	back  *backEnd
	lease upstream.Lease // counts the connection, and the request under way

	since       time.Time     // it was dialled, or waits for a request
	idleTimeout time.Duration // how long it may wait
	entry       *poolEntry    // nil until it is first idle
	trust       any           // see Options.Trust
	client      netip.Addr    // whom a tunnel has named for it; zero for other back ends
	announced   bool          // the backend has said that it outlasts idleTimeout
	connected   bool          // it stands
	reused      bool          // it has carried a request
	own         bool          // it belongs to one client
	inherited   bool          // the old process has dialed it, perhaps with other settings: it enters no pool

	// Of the request under way.
	v           session.Visit // nil while it waits
	site        *site
	host        []byte // as the client calls us
	public      []byte // the public host, if the back end has been told it
	asked       asked
	requestSent bool            // all of it has been sent
	stalled     bool            // the back end takes no more of its body
	early       *buffers.Buffer // what is sent once the connection stands
	kept        []byte          // the head, if redirects are followed
	ends        *trailers       // of a chunked body; nil for others
	redirect    *redirect       // the last one that was followed; nil without

	// Of the answer.
	held       *buffers.Buffer // an unfinished head
	body       http1.Body
	responding bool // its head has left
	keepAlive  bool // another request can follow
	dechunk    bool // the client is to get the content without chunks
	duplex     bool // the back end gets the rest of the request body although it has responded
	trails     bool // the response is complete, and the request body is not
	throttled  bool // the client has read more slowly than the backend wrote
}

const (
	// continueTimeout is how long a back end has to say that it wants the content, or not: many
	// do not know the question.
	continueTimeout = time.Second
	// maxHead bounds the head of an answer, maxEarly what is kept of a request until the back end is
	// connected, in bytes.
	maxHead  = 1 << 20
	maxEarly = 64 << 10
)

// begin gives c a request.
func (c *connection) begin(s *site, v session.Visit, r *http1.Request) {
	c.site, c.v = s, v
	c.host, c.kept = append(c.host[:0], r.Authority...), c.kept[:0]
	c.requestSent, c.stalled, c.responding, c.keepAlive, c.dechunk, c.duplex, c.trails, c.ends = false, false, false, false, false, false, false, nil
	c.throttled = false
	if r.Chunked {
		c.ends = &trailers{s: s, body: http1.BodyOf(r)}
	}
}

// sendBuffered gives the back end what there is of the request.
func (c *connection) sendBuffered() {
	if c.v.CheckReset() {
		return
	}
	c.t.Write(c.early.B)
	buffers.Put(c.early)
	c.early = nil
	c.v.Resume()
	c.armTimeout()
}

// armTimeout bounds the wait for the back end. While it is the client's turn to send, there is no limit here.
func (c *connection) armTimeout() {
	c.stalled = c.connected && !c.requestSent && c.t.Over()
	switch {
	case c.responding || !c.connected:
	case c.asked.waits && !c.requestSent:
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
	case c.v == nil: // such as a 408, before the back end closes
		c.leave()
	case c.responding:
		c.content(in)
	default:
		c.heads(in)
	}
}

// heads reads interim answers and the head of the last one.
func (c *connection) heads(in []byte) {
	held := c.held
	if c.held = nil; held != nil {
		defer buffers.Put(held)
		in = buffers.Append(held, in).B
	}
	r := &c.pool.answer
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
			c.answer(r, in)
			return
		}
		c.inform(r)
	}
}

// inform passes an interim answer on, but no second 100.
func (c *connection) inform(r *http1.Response) {
	if r.Status == 100 {
		if c.asked.told {
			return
		}
		c.asked.waits, c.asked.told = false, true
		c.armTimeout()
	}
	c.v.Inform(r.Status, r.Reason, c.site.fieldsOf(c, r))
}

// answer passes the head of the answer on, and in, which follows it.
func (c *connection) answer(r *http1.Response, in []byte) {
	if r.Status == 101 {
		c.switchProtocols(r, in)
		return
	}
	if c.follow(r) {
		return
	}
	c.logAttempt(nil)
	c.lease.Endpoint().Answered(r.Status, c.w.Loop.Now().Sub(c.asked.at))
	c.t.SetTimeout(0)
	c.responding, c.body = true, r.Body()
	if c.asked.head {
		c.body = http1.Body{}
	}
	c.dechunk = c.asked.old && r.Chunked
	c.keepAlive = r.Minor > 0 && !r.HasToken("Connection", "close") && !r.HasToken("Proxy-Connection", "close") && !c.h.o.NoKeepAlive && c.redirect == nil
	c.keepAlive = c.keepAlive && (r.Status != 204 || !r.Chunked && r.ContentLength <= 0) // else something may follow
	c.idleTimeout, c.announced = c.h.idleTimeoutOf(r)
	// After an error or a redirect nobody wants the body, and a client that waits for 100 will not send it.
	if c.duplex = r.Status < 300 && !c.asked.waits; c.duplex {
		c.v.Duplex()
	}
	c.v.Respond(r.Status, r.Reason, c.site.fieldsOf(c, r), c.isUnframed())
	c.content(in)
}

// isUnframed reports whether the client's response ends with its connection.
func (c *connection) isUnframed() bool { return c.dechunk || c.body.Endless() }

// content passes on what there is of the answer's content.
func (c *connection) content(in []byte) {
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
		c.hold()
		return
	}
	c.keepAlive = c.keepAlive && n == len(in)
	c.endResponse()
}

// endResponse ends the visit behind a complete response, or once the back end has the request body too.
func (c *connection) endResponse() {
	if c.requestSent || !c.duplex {
		c.done().End()
		return
	}
	if c.trails = true; c.isUnframed() {
		c.v.CloseWrite()
	}
}

// hold stops reading while the client is slow.
func (c *connection) hold() {
	if c.v.Over() {
		c.throttled = c.throttled || !session.IsYielding(c.v)
		c.t.Pause()
	}
}

// done lets go of the request, whose answer is complete, and has the connection wait for the next.
func (c *connection) done() session.Visit {
	v := c.v
	c.v, c.reused = nil, true
	c.lease.Idle()
	switch {
	case !c.keepAlive || !c.requestSent || c.lease.Endpoint().Drained() || c.inherited && !c.own:
		c.leave()
	case c.own:
		c.t.SetTimeout(0)
	default:
		c.since = c.w.Loop.Now()
		c.pool.put(c)
	}
	return v
}

// leave ends a connection that carries no request.
func (c *connection) leave() {
	c.gone()
	if c.t == nil {
		return
	}
	c.t.SetHandler(session.Ignore{})
	c.t.Close()
}

// gone notes the end of the connection, once.
func (c *connection) gone() {
	c.lease.Release()
	c.connected = false
	c.pool.remove(c)
	buffers.Put(c.early)
	buffers.Put(c.held)
	c.early, c.held = nil, nil
}

// ReadsToEnd has the transport deliver an early response even if the back end has closed without reading the request body.
func (c *connection) ReadsToEnd() {}

// EOF implements [session.Handler].
func (c *connection) EOF() {
	c.keepAlive = false
	switch {
	case c.v == nil:
		c.leave()
	case c.trails, c.responding && c.body.Endless():
		c.endResponse()
	default:
		c.lose(io.EOF)
	}
}

// Closed implements [session.Handler].
func (c *connection) Closed(err error) {
	if err == nil {
		err = io.EOF
	}
	c.lose(err)
}

// lose is the end of the connection by the back end, or the failure to make it.
func (c *connection) lose(err error) {
	c.keepAlive = false
	switch {
	case c.v == nil:
		c.leave()
	case c.trails:
		c.done().End()
	case !c.connected:
		c.onDialError(err)
	case !c.responding && c.retry():
		c.v = nil
		c.leave()
	case c.throttled, !c.requestSent && !c.stalled && !c.asked.waits: // servers give up on clients that are slow to read or send
		c.abort(err)
	case errors.Is(err, io.EOF):
		c.fail(io.ErrUnexpectedEOF)
	default:
		c.fail(err)
	}
}

// fail counts a failure of the back end and aborts the request.
func (c *connection) fail(err error) {
	switch e := c.lease.Endpoint(); {
	case c.isRejectedGRPC(err):
	case e != nil:
		e.Unanswered(err)
	default: // a redirect that has not been resolved
		c.back.upstream.Unanswered(err)
	}
	c.abort(err)
}

// isRejectedGRPC reports whether the request is a gRPC call to which the back end has given no HTTP/1.1 response.
func (c *connection) isRejectedGRPC(err error) bool {
	return c.asked.grpc && c.connected && !c.responding && !errors.Is(err, os.ErrDeadlineExceeded)
}

// cutBy is err as the cause of an incomplete response, for which no end of the connection is orderly.
func cutBy(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// abort ends the connection, and responds with an error or cuts the response under way.
func (c *connection) abort(err error) {
	c.logFailure(err)
	v, isGRPC := c.v, c.isRejectedGRPC(err)
	if c.stalled {
		visitor{c}.Left() // an orderly close would wait for the back end to read
	} else {
		c.v = nil
		c.leave()
	}
	switch {
	case c.responding:
		session.BackendEnded(v, cutBy(err))
		v.Cut()
		return
	case isGRPC:
		c.h.rejectGRPC(v.Reply(), c.back)
	default:
		c.h.fail(v.Reply(), err)
	}
	v.Answer()
}

// Drained implements [session.Handler]: the back end has read what the client has sent.
func (c *connection) Drained() {
	if c.v != nil {
		c.armTimeout()
		c.v.Resume()
	}
}

// Timeout implements [session.Handler].
func (c *connection) Timeout() {
	switch {
	case c.v == nil:
		c.onIdleTimeout()
	case c.asked.waits:
		c.asked.waits, c.asked.told = false, true
		c.v.Inform(100, []byte("Continue"), nil)
		c.armTimeout()
	default:
		c.fail(os.ErrDeadlineExceeded)
	}
}

// Close implements [session.Companion]: the client that the connection belongs to has gone.
func (c *connection) Close() {
	if c.v == nil && c.connected {
		c.leave()
	}
}
