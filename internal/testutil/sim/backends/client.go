//go:build linux

package backends

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"
)

// stallTime is how long a client with a full window reads nothing.
const stallTime = time.Second

// errBrokenOff ends the attempt of a client with a quirk.
var errBrokenOff = errors.New("the client has broken off")

// A result is how a client has fared.
type result struct {
	err  error         // of its last attempt
	wait time.Duration // from its arrival to its response or its last error

	home *backend // to which the cookie of its latest request pins it, or nil

	isDiverted bool // see backend.relievesPrimary
	// Its latest request has met a backend that fails fast, or has been delayed until after the recovery.
	wasRefused, wasSpared bool

	isAnsweredByFirst  bool // the backend that has the illness has begun a response
	isAtOther          bool // its latest attempt has reached another backend than that one, which is also the one to be drained
	beganBeforeIllness bool // its latest attempt did
	mayBeCutByDrain    bool // it has failed during a drain with a deadline, which began after its attempt
	wasDrainedOut      bool // the gateway has turned it away while all backends were drained

	attemptAt        time.Time // when its latest attempt began
	attempts, prompt int       // in all, and those that a backend has read at once
}

// results has the result of each client, by id.
type results []result

// noteReceived records that b has read the request of an attempt.
func (r *result) noteReceived(attempt int, b *backend) {
	if attempt == r.attempts-1 {
		r.isAtOther = b.index > 0
	}
	if r.prompt == attempt && time.Since(r.attemptAt) < promptDelay {
		r.prompt++
	}
}

// wasDelayed reports whether one of the client's attempts has not been read at once.
func (r result) wasDelayed() bool {
	unread := r.attempts - r.prompt
	return unread > 1 || unread == 1 && time.Since(r.attemptAt) >= promptDelay
}

func (r result) hasBrokenOff() bool { return errors.Is(r.err, errBrokenOff) }
func (r result) hasTimedOut() bool  { return errors.Is(r.err, os.ErrDeadlineExceeded) }

// cameTooSoon reports whether r differs from the other run only in that its request has reached an ill backend sooner. A full
// listen queue can delay a connection by 15 s, which outlasts the illness.
func (r result) cameTooSoon(other result) bool {
	return r.wasRefused && !r.hasTimedOut() && other.wasSpared
}

// A clientConn is one attempt of a client.
type clientConn struct {
	marker
	trial    *trial
	socket   *net.TCPConn
	in       *bufio.Reader
	servedAt time.Time
}

// runClient makes the attempts of c, and records its result.
func (r *trial) runClient(c *client) {
	arrived := time.Now()
	for attempt := range c.attempts {
		if attempt > 0 {
			time.Sleep(c.pause)
		}
		conn := &clientConn{marker: marker{c, attempt}, trial: r}
		r.results[c.id].attemptAt, r.results[c.id].attempts = time.Now(), attempt+1
		r.results[c.id].isAtOther = false
		r.results[c.id].beganBeforeIllness = time.Since(r.began) < r.illnessAt
		err := conn.run()
		if r.results[c.id].err = err; err == nil {
			r.results[c.id].wait = conn.servedAt.Sub(arrived)
			return
		}
		r.results[c.id].wait = time.Since(arrived)
		mayBeAtDrained := r.Is("event", "drain") && !r.results[c.id].isAtOther
		// A pinned client goes to its draining backend until the deadline, however late it has come.
		mayBeKept := r.Is("cookie", "kept-by-drains") && r.backends[0].isDraining && r.backends[0].isHomeOf(conn.marker)
		r.results[c.id].mayBeCutByDrain = mayBeAtDrained && (mayBeKept || r.backends[0].isDrainedAfter(r.results[c.id].attemptAt))
		if r.isAllDrained() && !r.results[c.id].hasTimedOut() {
			r.results[c.id].wasDrainedOut = true
		}
	}
	if c.quirk == noQuirk {
		r.noteFailure(c)
	}
}

func (c *clientConn) run() error {
	deadline := time.Now().Add(c.timeout)
	socket, err := net.DialTCP("tcp", nil, c.trial.gatewayAddr)
	if err != nil {
		return err
	}
	c.socket, c.in = socket, bufio.NewReaderSize(socket, 1024)
	defer c.close()
	_ = socket.SetDeadline(deadline)
	switch c.protocol {
	case webSocket:
		return c.runWebSocket()
	case tcp:
		return c.runStream()
	}
	return c.runRequest(publicPath + c.String())
}

func (c *clientConn) close() {
	if c.socket != nil {
		c.socket.Close()
	}
}

// send sends the first bytes of an attempt.
func (c *clientConn) send(request []byte) error {
	if c.quirk != resetsEarly {
		_, err := c.socket.Write(request)
		return err
	}
	if c.protocol == post && c.id%2 == 0 {
		request = request[:len(request)-c.requestBytes/2]
	}
	_, _ = c.socket.Write(request)
	time.Sleep(c.pause)
	reset(c.socket)
	return errBrokenOff
}

// breakOff ends a request or a stream whose response has begun.
func (c *clientConn) breakOff() error {
	if c.quirk == resetsLate {
		reset(c.socket)
		return errBrokenOff
	}
	time.Sleep(stallTime)
	if c.protocol == tcp && c.quirk == writesStalled {
		c.writeAndHalfClose(c.fill(">", floodBytes))
	}
	return errBrokenOff
}

func (c *clientConn) writeAndHalfClose(b []byte) {
	_ = c.socket.SetDeadline(time.Now().Add(stallTime))
	_, _ = c.socket.Write(b)
	_ = c.socket.CloseWrite()
	_, _ = c.in.WriteTo(io.Discard)
}

func (c *clientConn) runStream() error {
	if err := c.send(append([]byte(c.String()), c.request()...)); err != nil {
		return err
	}
	if _, err := c.in.Peek(1); err != nil {
		return err
	}
	if c.quirk != noQuirk {
		return c.breakOff()
	}
	got, err := readBytes(c.in, c.responseBytes)
	c.trial.checkBytes(c.marker, "the response", got, c.response(), err)
	if c.servedAt = time.Now(); err == nil {
		time.Sleep(c.pause)
	}
	return err
}

func (m marker) method() string {
	if m.protocol == post {
		return http.MethodPost
	}
	return http.MethodGet
}

// head returns the request head without its empty line.
func (c *clientConn) head(path string) []byte {
	return fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: %s\r\nX-Padding: %s\r\n%s: %v\r\n%s",
		c.method(), path, gatewayAddr, c.padding(), removedHeader, c.marker, c.cookieLine())
}

func (c *clientConn) runRequest(path string) error {
	request := append(c.head(path), "\r\n"...)
	if c.protocol == post {
		request = appendBody(c.head(path), c.request(), c.chunked)
	}
	response, err := c.roundTrip(request) //nolint:bodyclose // closing it would read it, and the socket is closed anyway
	if err != nil {
		return err
	}
	switch {
	case c.quirk != noQuirk:
		return c.breakOff()
	case response.StatusCode == http.StatusTemporaryRedirect:
		return c.runRequest(response.Header.Get("Location"))
	case response.StatusCode != http.StatusOK:
		return errors.New(response.Status)
	}
	got, err := readAll(response.Body, c.responseBytes)
	c.trial.checkBytes(c.marker, "the response body", got, c.response(), err)
	c.servedAt = time.Now()
	return err
}

// roundTrip sends a request, and reads the head of its response.
func (c *clientConn) roundTrip(request []byte) (*http.Response, error) {
	if err := c.send(request); err != nil {
		return nil, err
	}
	if _, err := c.in.Peek(1); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		if !isNetworkError(err) {
			c.trial.w.Failf("foreign-bytes", "the response to %v is invalid: %.80v", c.marker, err)
		}
		return nil, err
	}
	if padding := response.Header.Get("X-Padding"); padding != c.padding() && (padding != "" || response.StatusCode == http.StatusOK) {
		c.trial.w.Failf("foreign-bytes", "the response to %v has the padding %.40q", c.marker, padding)
	}
	c.checkPin(response)
	return response, nil
}
