package httpproxy

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"time"

	"github.com/valyala/bytebufferpool"

	"github.com/kzfast/kzfast/service/upstream"
	"github.com/kzfast/kzfast/session"
	"github.com/kzfast/kzfast/wsproto/http1"
)

// A connection is one to a back end, which carries one request at a time. It belongs to its loop.
type connection struct {
	h    *Handler
	pool *pool
	w    *session.Worker
	t    session.Transport // nil before it is dialled
	back *backEnd
	at   *upstream.Place // where it leads; nil before it is dialled, and for one that follows a redirect

	since    time.Time     // it was dialled, or waits for a request
	patience time.Duration // how long it may wait
	trust    any           // see Options.Trust
	client   netip.Addr    // whom a tunnel has named for it; zero for other back ends
	up       bool          // it stands
	used     bool          // it has carried a request
	own      bool          // it belongs to one client

	// Of the request under way.
	v      session.Visit // nil while it waits
	site   *site
	choice upstream.Choice // whose place counts it
	of     upstream.Client
	host   []byte // as the client calls us
	asked  asked
	whole  bool                       // all of it has been sent
	early  *bytebufferpool.ByteBuffer // what is sent once the connection stands
	kept   []byte                     // the head, if redirects are followed
	ends   *trailers                  // of chunks in which a client could say what it may not; nil for others
	led    *redirect                  // the last one that was followed; nil without

	// Of the answer.
	held    *bytebufferpool.ByteBuffer // an unfinished head
	body    http1.Body
	begun   bool // its head has left
	lasts   bool // another request can follow
	unframe bool // the client is to get the content without chunks
	duplex  bool // the back end gets the rest of the request body although it has responded
	trails  bool // the response is complete, and the request body is not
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
	c.whole, c.begun, c.lasts, c.unframe, c.duplex, c.trails, c.ends = false, false, false, false, false, false, nil
	if r.Chunked && c.h.guards() {
		c.ends = &trailers{s: s, body: http1.BodyOf(r)}
	}
}

// sends gives the back end what there is of the request.
func (c *connection) sends() {
	c.t.Write(c.early.B)
	bytebufferpool.Put(c.early)
	c.early = nil
	c.v.Resume()
	c.await()
}

// await bounds the wait for what the back end says next.
func (c *connection) await() {
	switch {
	case c.begun || !c.up:
	case c.asked.waits && !c.whole:
		c.t.SetTimeout(continueTimeout)
	case c.whole:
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
	case c.begun:
		c.content(in)
	default:
		c.heads(in)
	}
}

// heads reads interim answers and the head of the last one.
func (c *connection) heads(in []byte) {
	held := c.held
	if c.held = nil; held != nil {
		defer bytebufferpool.Put(held)
		held.B = append(held.B, in...)
		in = held.B
	}
	r := &c.pool.answer
	for len(in) > 0 {
		n, err := r.ParseLoose(in)
		if err == nil && (n > maxHead || n == 0 && len(in) > maxHead) {
			err = fmt.Errorf("response head of more than %d bytes", maxHead)
		}
		if err != nil {
			c.fails(err)
			return
		}
		if n == 0 {
			c.held = bytebufferpool.Get()
			c.held.B = append(c.held.B, in...)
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
		c.await()
	}
	c.v.Inform(r.Status, r.Reason, c.site.fieldsOf(c, r))
}

// answer passes the head of the answer on, and in, which follows it.
func (c *connection) answer(r *http1.Response, in []byte) {
	if r.Status == 101 {
		c.switches(r, in)
		return
	}
	if c.follow(r) {
		return
	}
	c.back.down.Answered(r.Status, c.w.Loop.Now().Sub(c.asked.at))
	c.t.SetTimeout(0)
	c.begun, c.body = true, r.Body()
	if c.asked.head {
		c.body = http1.Body{}
	}
	c.unframe = c.asked.old && r.Chunked
	c.lasts = r.Minor > 0 && !r.HasToken("Connection", "close") && !r.HasToken("Proxy-Connection", "close") && !c.h.o.NoKeepAlive && c.led == nil
	c.lasts = c.lasts && (r.Status != 204 || !r.Chunked && r.ContentLength <= 0) // else something may follow
	c.patience = c.h.patienceOf(r)
	// After an error or a redirect nobody wants the body, and a client that waits for 100 will not send it.
	if c.duplex = r.Status < 300 && !c.asked.waits; c.duplex {
		c.v.Duplex()
	}
	c.v.Respond(r.Status, r.Reason, c.site.fieldsOf(c, r), c.isUnframed())
	c.content(in)
}

// isUnframed reports whether the client's response ends with its connection.
func (c *connection) isUnframed() bool { return c.unframe || c.body.Endless() }

// content passes on what there is of the answer's content.
func (c *connection) content(in []byte) {
	n := 0
	for n < len(in) && !c.body.Done() {
		data, m, err := c.body.Next(in[n:])
		if err != nil {
			c.fails(err)
			return
		}
		if n += m; c.unframe && len(data) > 0 {
			c.v.Write(data)
		}
	}
	if !c.unframe && n > 0 {
		c.v.Write(in[:n])
	}
	if !c.body.Done() {
		c.hold()
		return
	}
	c.lasts = c.lasts && n == len(in)
	c.endResponse()
}

// endResponse ends the visit behind a complete response, or once the back end has the request body too.
func (c *connection) endResponse() {
	if c.whole || !c.duplex {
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
		c.t.Pause()
	}
}

// done lets go of the request, whose answer is complete, and has the connection wait for the next.
func (c *connection) done() session.Visit {
	v := c.v
	c.v, c.used = nil, true
	c.settles()
	switch {
	case !c.lasts || !c.whole || c.h.Drained(c.at.Target):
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
	if c.up {
		c.back.down.Ended()
	}
	c.up = false
	c.pool.remove(c)
	for _, b := range []**bytebufferpool.ByteBuffer{&c.early, &c.held} {
		if *b != nil {
			bytebufferpool.Put(*b)
			*b = nil
		}
	}
}

// EOF implements [session.Handler].
func (c *connection) EOF() {
	c.lasts = false
	switch {
	case c.v == nil:
		c.leave()
	case c.trails, c.begun && c.body.Endless():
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
	c.lasts = false
	switch {
	case c.v == nil:
		c.leave()
	case c.trails:
		c.done().End()
	case !c.up:
		c.missed(err)
	case !c.begun && c.again():
		c.v = nil
		c.leave()
	default:
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		c.fails(err)
	}
}

// fails answers for a back end that gives no answer, or cuts the one under way.
func (c *connection) fails(err error) {
	v, begun := c.v, c.begun
	c.back.down.Unanswered(err)
	c.v = nil
	c.settles()
	c.leave()
	if begun {
		v.Cut()
		return
	}
	c.h.fail(v.Reply(), err)
	v.Answer()
}

// Drained implements [session.Handler]: the back end has read what the client has sent.
func (c *connection) Drained() {
	if c.v != nil {
		c.v.Resume()
	}
}

// Timeout implements [session.Handler].
func (c *connection) Timeout() {
	switch {
	case c.v == nil:
		c.leave()
	case c.asked.waits:
		c.asked.waits, c.asked.told = false, true
		c.v.Inform(100, []byte("Continue"), nil)
		c.await()
	default:
		c.fails(os.ErrDeadlineExceeded)
	}
}

var errSwitched = errors.New("101 that does not fit the request")

// Close implements [session.Companion]: the client that the connection belongs to has gone.
func (c *connection) Close() {
	if c.v == nil && c.up {
		c.leave()
	}
}
