package front

import (
	"cmp"
	"time"

	"github.com/valyala/bytebufferpool"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// An exchange is an HTTP/1.1 connection on its loop: it collects requests, one
// at a time, and gives each to what the route says. Answers leave in the order
// of the requests: what arrives behind a request that is not yet answered
// waits. It ends when the connection is upgraded, lent or closed; the
// worker reuses it.
type exchange struct {
	t       session.Transport
	w       *Worker
	port    *Port
	held    *bytebufferpool.ByteBuffer // bytes that are not served yet; nil when idle
	up      *upload                    // a request that is served as its content arrives
	poll    *emulated                  // a request whose answer is to come
	inquiry *inquiry                   // a request whose back end is asked; nil for most
	at      *visit                     // of the request that a site answers

	companion session.Companion // of the connection; nil for none

	since  time.Time // when the head of the request at hand was there
	record *Served   // of that request, when anybody wants one

	tried  []string         // members that did not let the request at hand in
	logins map[*Route]Login // what guards that took their time say about it

	admission admission // of the request at hand

	wait    await         // while gathers: for the content of the request at the front of held
	keep    time.Duration // http.keepalive.timeout of the last route; 0 is that of the port
	next    int           // where in the bytes at hand the next request begins
	seen    int           // bytes of held that have been parsed and hold no whole head
	gen     uint32        // counts the connections this was used for
	gathers bool          // a request is served once all of its content is held
	asks    bool          // the request at the front of held is served once a guard has answered
	silent  bool          // no request has come yet
	unread  bool          // the body of the request at hand has not been read to its end; see answer
	forPage bool          // while asks: the request is for a page, so its client may half-close
	done    bool          // no further request is read
	half    bool          // the client sends no more, and may wait for the answer of its site
	full    bool          // no further request is served until the answers have drained
	forWSE  bool          // the last response belonged to an emulated WebSocket
	behind  bool          // the request at the front of held waits to be served anew
	again   uint8         // how often the request at hand was served anew
}

// Open starts a session on a new connection. The engine calls it on the
// connection's loop and uses the handler it returns.
func (w *Worker) Open(t session.Transport, p *Port) session.Handler {
	x := w.takeExchange()
	x.t, x.w, x.port, x.silent = t, w, p, true
	w.silent.Add(1)
	t.SetTimeout(x.idleTimeout())
	return x
}

func (w *Worker) takeExchange() *exchange {
	if n := len(w.idle); n > 0 {
		x := w.idle[n-1]
		w.idle = w.idle[:n-1]
		return x
	}
	return new(exchange)
}

// maxIdleExchanges bounds what a worker keeps for reuse.
const maxIdleExchanges = 1024

// leave gives the exchange back. The transport has another handler, is
// detached, or has ended.
func (x *exchange) leave() {
	w := x.w
	x.speaks()
	x.release()
	x.endInquiry()
	x.admission.end()
	if x.companion != nil {
		x.companion.Close()
	}
	*x = exchange{gen: x.gen + 1}
	if len(w.idle) < maxIdleExchanges {
		w.idle = append(w.idle, x)
	}
}

// speaks notes that the client has asked for something, or will not.
func (x *exchange) speaks() {
	if x.silent {
		x.silent = false
		x.w.silent.Add(-1)
	}
}

// Data implements [session.Handler].
func (x *exchange) Data(p []byte) {
	switch {
	case x.done:
		return
	case x.at != nil:
		x.at.data(p)
		return
	case x.up != nil:
		x.uploading(p)
		return
	case x.poll != nil, x.asks:
		x.parking(p)
		return
	}
	if x.held != nil {
		x.held.B = append(x.held.B, p...)
		p = x.held.B
	}
	if x.gathers {
		if !x.wait.reached(p) {
			return
		}
		x.gathers = false
	}
	x.requests(p)
}

// requests serves the requests at the front of p until one is unfinished or
// takes the connection over.
func (x *exchange) requests(p []byte) {
	w := x.w
	for len(p) > 0 {
		if x.port.Retired.Load() && !x.followReloads() {
			return
		}
		n, err := w.req.ParseFrom(p, x.seen, x.port.head(&w.options.Head))
		switch {
		case err != nil:
			w.res.begin(delivery{})
			x.port.Faults.count(err)
			x.refused(BadRequest, nil, nil, err)
			x.refuse(err)
			x.answer()
			return
		case n == 0 && !x.silent && string(p) == "\r\n": // belongs to the content before, for old clients
			p, x.seen = nil, 0
			continue
		case n == 0:
			x.hold(p)
			return
		}
		x.speaks()
		x.next, x.seen, x.unread, x.forPage = n, 0, w.req.HasBody(), false
		if x.port.Forwarded != nil {
			x.t = x.port.Forwarded(x.t, &w.req)
		}
		x.asked(&w.req)
		switch x.serve(&w.req, p, n) {
		case ended:
			return
		case waits:
			if x.poll != nil {
				x.park(p[x.next:])
			} else if x.asks {
				x.keepBytes(p)
			}
			return
		}
		if !x.answer() {
			return
		}
		p = p[x.next:]
		if x.t.Over() {
			x.park(p)
			x.full = true
			x.t.Pause()
			x.t.SetTimeout(0)
			return
		}
	}
	if x.half {
		x.end()
		return
	}
	x.release()
	x.t.SetTimeout(x.idleTimeout())
}

// idleTimeout bounds the wait for the next request.
func (x *exchange) idleTimeout() time.Duration {
	return cmp.Or(x.keep, x.port.Idle, x.w.options.IdleTimeout)
}

// hold keeps an unfinished head; the time for it starts with its first byte.
func (x *exchange) hold(p []byte) {
	if x.seen == 0 {
		x.t.SetTimeout(x.w.options.HeadTimeout)
	}
	x.keepBytes(p)
	x.seen = len(p)
}

// park keeps what stands behind a request whose answer is to come.
func (x *exchange) park(p []byte) {
	if len(p) == 0 {
		x.release()
		return
	}
	x.keepBytes(p)
}

// keepBytes makes p, which may be the end of what is held, all that is held.
func (x *exchange) keepBytes(p []byte) {
	if x.held == nil {
		x.held = bytebufferpool.Get()
	}
	x.held.B = append(x.held.B[:0], p...)
}

func (x *exchange) release() {
	if x.held != nil {
		bytebufferpool.Put(x.held)
		x.held = nil
	}
}

// serve handles one request, whose head is p[:n].
func (x *exchange) serve(r *http1.Request, p []byte, n int) outcome {
	x.w.res.begin(delivery{close: r.Close, head: string(r.Method) == "HEAD"})
	if _, key := r.Header("Sec-WebSocket-Key"); key || r.IsUpgrade() {
		x.w.res.upgrade = r.Minor > 0
		if route, rest := x.port.Routes.Load().Route(r.Authority, r.Path, KindWebSocket); route != nil {
			return x.upgrade(route, rest, r, p, n)
		}
	}
	return x.plain(r, p, n)
}

// end closes the connection after what is queued.
func (x *exchange) end() {
	x.done = true
	x.release()
	x.t.Close()
}

// EOF implements [session.Handler].
func (x *exchange) EOF() {
	switch {
	case x.at != nil:
		x.at.eof()
	case x.asks && x.forPage && time.Since(x.since) < halfTime:
		x.half = true
	default:
		x.abandon()
		x.end()
	}
}

// abandon ends the sessions whose request is cut short.
func (x *exchange) abandon() {
	x.endInquiry()
	if x.at != nil {
		x.leaves(session.ByClient)
	}
	if s := x.poll; s != nil {
		s.poll, s.late, x.poll = nil, nil, nil
		s.reset()
	}
	if u := x.up; u != nil {
		s := u.s
		x.endUpload()
		if s != nil {
			s.reset()
		}
	}
}

// Drained implements [session.Handler]: the client has read its answers and may have
// more of them.
func (x *exchange) Drained() {
	if x.at != nil {
		x.at.drained()
		return
	}
	if !x.full {
		return
	}
	x.full = false
	x.t.Resume()
	if x.held == nil {
		x.t.SetTimeout(x.idleTimeout())
		return
	}
	x.goOn()
}

// goOn serves what is held.
func (x *exchange) goOn() {
	rest := x.held
	x.held = nil
	x.requests(rest.B)
	bytebufferpool.Put(rest)
}

// Timeout implements [session.Handler]: no request came, or it took too long, or the
// session whose poll waits here has something to do.
func (x *exchange) Timeout() {
	switch {
	case x.at != nil:
		x.at.timeout()
		return
	case x.poll != nil:
		x.poll.Timeout()
		return
	case x.up != nil && x.up.throttled:
		x.wakeUpload()
		return
	case x.behind:
		x.behind = false
		x.t.Resume()
		x.goOn()
		return
	}
	if x.held == nil && x.up == nil {
		x.end()
		return
	}
	x.refused(Late, nil, nil, nil)
	x.abandon()
	x.done = true
	x.t.Abort()
}

// Closed implements [session.Handler].
func (x *exchange) Closed(err error) {
	if x.at != nil && x.at.tunnels {
		x.at.endUpgrade(err)
	}
	x.abandon()
	x.leave()
}

// putOffPoll is how often a request is looked at that waits for the new process, or for its client's rate limit.
const putOffPoll = 100 * time.Millisecond

// putOff has the request at the front of p wait, and be served anew.
func (x *exchange) putOff(p []byte) outcome {
	x.keepBytes(p)
	x.behind = true
	x.t.Pause()
	x.t.SetTimeout(putOffPoll)
	return ended
}
