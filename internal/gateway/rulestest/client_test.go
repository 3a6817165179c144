package rulestest

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A client is one use of a service: a WebSocket, a request, a TCP connection. Its carrier runs in a goroutine and records
// what happens.
type client struct {
	site     *site
	id       identity
	conn     *connection // the first, if its carrier needs several; nil if it could not be opened
	edits    []func(*http.Request)
	poll     func()      // looks for what the client cannot see itself; nil for most
	received testkit.Log // messages or the response body

	mu   sync.Mutex
	seen observed
}

// observed is what a client has seen so far.
type observed struct {
	response  *http.Response                 // that admits or refuses it; nil before that, and without HTTP
	send      func(messages ...string) error // nil unless it can send
	leave     func()                         // says goodbye; nil if closing the connection is enough
	pings     int
	isMute    bool      // it answers no ping
	closeCode int       // of a Close frame
	endedAt   time.Time // when its response, its session or its connection ended
	err       error     // why that was not an orderly end
}

func (o observed) hasEnded() bool { return !o.endedAt.IsZero() }

func (o observed) status() int {
	if o.response == nil {
		return 0
	}
	return o.response.StatusCode
}

// connect starts a client on a new connection. edits change its first request.
func (s *site) connect(id identity, edits ...func(*http.Request)) *client {
	conn, err := s.dial(id)
	if err != nil {
		c := &client{site: s, id: id}
		c.end(err)
		return c
	}
	return s.connectOn(conn, id, edits...)
}

func (s *site) connectOn(conn *connection, id identity, edits ...func(*http.Request)) *client {
	c := &client{site: s, id: id, conn: conn, edits: edits}
	s.clients = append(s.clients, c)
	run := s.carrier.start(c) // reads the site, which the test may change from now on
	go func() { c.end(run()) }()
	return c
}

// firstRequest has the given header lines.
func (c *client) firstRequest(method, below, body string, lines ...string) *http.Request {
	req := c.site.request(c.id, method, below, body)
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Set(name, value)
	}
	for _, edit := range c.edits {
		edit(req)
	}
	return req
}

func (c *client) record(change func(*observed)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.seen)
}

func (c *client) end(err error) {
	c.record(func(o *observed) {
		if !o.hasEnded() {
			o.endedAt, o.err = time.Now(), err
		}
	})
}

func (c *client) observed() observed {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen
}

func (c *client) String() string {
	o := c.observed()
	return fmt.Sprintf("%s at %s (status %d, close code %d, ended %v, error %v, received %.60q)",
		c.id.user, c.id.address, o.status(), o.closeCode, o.hasEnded(), o.err, c.received.String())
}

// await returns the first observation for which done reports true.
func (c *client) await(what string, done func(observed) bool) (o observed) {
	c.site.t.Helper()
	holds := holdsWithin(*patience, func() bool {
		if c.poll != nil {
			c.poll()
		}
		o = c.observed()
		return done(o)
	})
	if !holds {
		c.site.t.Fatalf("not within %v: %s: %v", *patience, what, c)
	}
	return o
}

// awaitResponse returns when the client is admitted, refused or disconnected.
func (c *client) awaitResponse() observed {
	c.site.t.Helper()
	return c.await("the client gets a response", func(o observed) bool { return o.response != nil || o.send != nil || o.hasEnded() })
}

func (c *client) awaitEnd() observed {
	c.site.t.Helper()
	return c.await("the client is ended", observed.hasEnded)
}

// send does nothing if the client cannot send. Whether a message arrives is for the test to see.
func (c *client) send(messages ...string) {
	if send := c.observed().send; send != nil {
		send(messages...)
	}
}

// close leaves in order if the client can send, so that all that it has sent arrives. It resets a request, which the
// gateway would otherwise take for half-closed.
func (c *client) close() {
	o := c.observed()
	if o.leave != nil {
		o.leave()
	}
	if o.send == nil {
		c.conn.reset()
	}
	c.conn.Close()
}
