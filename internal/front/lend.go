package front

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// lendPoll is how often a request is looked at that waits for its client to read the answers before, or
// for the new process.
const lendPoll = 100 * time.Millisecond

// putOff has the request at the front of p wait, and be served anew.
func (x *exchange) putOff(p []byte) outcome {
	x.keepBytes(p)
	x.behind = true
	x.t.Pause()
	x.t.SetTimeout(lendPoll)
	return ended
}

// lend gives the connection to net/http for the request of c, whose head is p[:n], together with all
// that has come behind it.
func (x *exchange) lend(c *call, user *Login, p []byte, n int) outcome {
	client := x.t.RemoteAddr()
	socket, err := x.t.Detach()
	switch {
	case err == nil:
	case x.t.Pending() > 0:
		return x.putOff(p)
	default:
		x.t.Abort()
		return ended
	}
	lent := newLentConn(socket, x.port, c.route, c.r, p, n)
	lent.Client, lent.User, lent.CORS = client, *user, ownFields(c.cors)
	lent.Method, lent.Path, lent.EventSource = string(c.method), string(c.rawPath), IsEventSource(c.r)
	lent.claim = c.route.Options.Clients.Recount(x.admission.claim.Take(), client.Addr(), user.Principal)
	if c.varies {
		lent.CORS = append(lent.CORS, http1.Field{Name: nameVary, Value: valueOrigin})
	}
	x.leave()
	lent.port.Lend(lent)
	return ended
}

// A LentConn is a connection that a loop has lent to net/http for one request. Behind that net/http
// finds the end of the connection, and its Close gives the socket back to a loop with every byte that
// was not served.
type LentConn struct {
	net.Conn
	Client netip.AddrPort // who has sent the request, also through a proxy or another member
	User   Login          // who has logged in to send it
	CORS   []http1.Field  // what its answer has to carry

	Method      string // that the client means, where it could not send that
	Path        string // encoded, without a method in front
	EventSource bool   // it comes from one, or a library that is like it

	// HalfClosed, if it is set before net/http reads, is closed when the client ends its direction behind the
	// request. net/http, which would cancel the request, is not told.
	HalfClosed chan struct{}

	port   *Port
	back   atomic.Bool            // Close gives the socket back
	status atomic.Pointer[[]byte] // line of the next head; nil leaves it to net/http

	mu     sync.Mutex        // of what is below: net/http may still read when it says that the request is answered
	in     []byte            // received and not yet read by net/http
	route  *Route            // of the request; nil behind it
	head   int               // bytes of its head still to be read
	eager  bool              // its content came with its head, whatever it expects
	body   http1.Body        // its content still to be read
	opaque bool              // all bytes pass: in a tunnel, or behind broken content
	eof    bool              // HalfClosed is closed
	claim  clientlimit.Claim // of the request
}

// newLentConn lends c for r, whose head is in[:n].
func newLentConn(c net.Conn, port *Port, route *Route, r *http1.Request, in []byte, n int) *LentConn {
	l := &LentConn{Conn: c, port: port, route: route, body: http1.BodyOf(r), eager: n < len(in)}
	for bytes.HasPrefix(in, []byte("\r\n")) { // net/http does not skip empty lines
		in, n = in[2:], n-2
	}
	var host []byte
	line := bytes.IndexByte(in, '\n') + 1
	if _, named := r.Header("Host"); !named { // net/http wants one beside an authority in the target
		host = []byte("Host: " + string(r.Authority) + "\r\n")
	}
	l.in, l.head = slices.Concat(in[:line], host, in[line:]), n+len(host)
	return l
}

// Route is the route of the request under way, or nil behind it.
func (c *LentConn) Route() *Route {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.route
}

// Answered ends the request. If net/http has given up reading the content, the rest of that must not
// pass for another request.
func (c *LentConn) Answered() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.route = nil
	c.opaque = c.opaque || c.head > 0 || !c.body.Done()
}

// releaseClaim takes the request out of the counts of its client.
func (c *LentConn) releaseClaim() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claim.Release()
}

// Tunnel lets all bytes behind the request pass.
func (c *LentConn) Tunnel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opaque = true
}

// Read implements [net.Conn]. Behind the request it returns 0, nil once something has come: net/http
// reads there only to notice a client that leaves, and stops doing so.
func (c *LentConn) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.route == nil {
		c.back.Store(!c.opaque)
		return 0, io.EOF
	}
	if len(c.in) > 0 {
		n := copy(p, c.in[:c.pass(c.in[:min(len(c.in), len(p))])])
		c.in = c.in[n:]
		return n, nil
	}
	c.mu.Unlock()
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	passed := c.pass(p[:n])
	c.in = bytes.Clone(p[passed:n])
	if n > 0 {
		err = nil
	} else if errors.Is(err, io.EOF) && c.HalfClosed != nil && !c.eof && !c.opaque && c.head == 0 && c.body.Done() {
		c.eof, err = true, nil
		close(c.HalfClosed)
	}
	return passed, err
}

// pass returns how much at the front of p belongs to the request.
func (c *LentConn) pass(p []byte) int {
	n := min(c.head, len(p))
	c.head -= n
	for n < len(p) && !c.body.Done() && !c.opaque {
		_, m, err := c.body.Next(p[n:])
		n += m
		c.opaque = err != nil // net/http refuses the content too, and closes
	}
	if c.opaque {
		return len(p)
	}
	return n
}

// Close implements [net.Conn].
func (c *LentConn) Close() error {
	c.releaseClaim()
	if c.back.Swap(false) {
		c.port.TakeBack(c.Conn, c.in)
		return nil
	}
	return c.Conn.Close()
}

// Abort resets the connection, so that a response which ends with it does not look complete.
func (c *LentConn) Abort() {
	for below := c.Conn; ; {
		switch t := below.(type) {
		case interface{ Abort() }:
			t.Abort()
			return
		case interface{ NetConn() net.Conn }:
			below = t.NetConn()
		default:
			return
		}
	}
}

// ReadFrom keeps the socket's sendfile for net/http.
func (c *LentConn) ReadFrom(r io.Reader) (int64, error) {
	if rf, ok := c.Conn.(io.ReaderFrom); ok {
		return rf.ReadFrom(r)
	}
	return io.Copy(struct{ io.Writer }{c.Conn}, r)
}

// Page finds the route by which net/http serves r; nil leaves r to a loop.
func (p *Port) Page(r *http1.Request) *Route {
	if _, key := r.Header("Sec-WebSocket-Key"); key || r.IsUpgrade() {
		if route, _ := p.Routes.Load().Route(r.Authority, r.Path, KindWebSocket); route != nil {
			if !route.HTTP || route.Site != nil {
				return nil
			}
			return route
		}
	}
	_, path, _ := origin.ParseMethodPath(r.Path)
	if what, route := p.find(r.Authority, path, r.RawQuery); what == placeWeb && route.Site == nil {
		return route
	}
	return nil
}
