//go:build linux

package backends

import (
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/gobwas/ws"
)

// movedPath is where a backend redirects to, below its own path.
const movedPath = "moved/"

// idleTimeout returns how long a backend keeps an idle connection. It does not announce that.
func (c *serverConn) idleTimeout() time.Duration {
	if c.Is("illness", "closes-idle") && !c.isOver {
		return 100 * time.Millisecond
	}
	return time.Minute
}

// serveRequest serves one request, and reports whether the connection can take another.
func (c *serverConn) serveRequest() bool {
	request, ok := c.readRequest()
	if !ok {
		return false
	}
	if request.URL.Path == "/health" || request.URL.Path == c.path() {
		return c.serveProbe()
	}
	m, ok := c.checkHead(request)
	if !ok || m.protocol == post && !c.readBody(m, request) {
		return false
	}
	switch {
	case c.refuses(m):
		return c.respondHTTP(m, "503 Service Unavailable", "", nil)
	case c.Is("illness", "redirects") && m.protocol == get && m.redirect && !strings.Contains(request.URL.Path, movedPath):
		return c.respondHTTP(m, "307 Temporary Redirect", "Location: "+c.path()+movedPath+m.String()+"\r\n", nil)
	}
	c.work(m)
	if m.protocol == webSocket {
		c.acceptNext()
		c.serveWebSocket(m, request.Header.Get("Sec-WebSocket-Key"))
		return false
	}
	return c.respondHTTP(m, "200 OK", "", m.response())
}

// readRequest reads a request head. The gateway writes a head at once, so one that has begun must be valid.
func (c *serverConn) readRequest() (*http.Request, bool) {
	if _, err := c.in.Peek(1); err != nil {
		return nil, false
	}
	c.conn.SetReadDeadline(time.Time{})
	begin, _ := c.in.Peek(min(c.in.Buffered(), 60))
	text := string(begin)
	request, err := http.ReadRequest(c.in)
	if err != nil && !isNetworkError(err) {
		c.w.Failf("foreign-bytes", "%s gets a request that begins with %q: %.80v", backendName(c.index), text, err)
	}
	return request, err == nil
}

func (c *serverConn) serveProbe() bool {
	time.Sleep(c.probeDelay)
	status := "200 OK"
	if c.Is("checks", "tuned") {
		status = "401 Unauthorized"
	}
	if c.isUnready || c.blips > 0 || c.suffers("fails-fast", time.Now()) {
		status, c.passed, c.blips = "503 Service Unavailable", 0, max(c.blips-1, 0)
	} else if c.passed++; c.passed >= c.checksInARow() {
		c.isKnownDown = false
	}
	fmt.Fprintf(c.conn, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", status)
	return false
}

// checkHead returns the marker of a request whose path and headers all belong to one client and to this backend.
func (c *serverConn) checkHead(request *http.Request) (marker, bool) {
	dir, text := path.Split(request.URL.Path)
	m, ok := parseMarker(text, c.clients)
	switch header := request.Header; {
	case !ok || header.Get("X-Padding") != m.padding() || request.Method != m.method():
		c.w.Failf("foreign-bytes", "%s %.60q has the padding %.40q", request.Method, request.RequestURI, header.Get("X-Padding"))
	case strings.TrimSuffix(dir, movedPath) != c.path():
		c.w.Failf("wrong-rewrite", "%s is asked for %s", backendName(c.index), request.RequestURI)
	case c.Is("option", "headers") && (len(header[addedHeader]) != 1 || header[removedHeader] != nil):
		c.w.Failf("wrong-rewrite", "the header rules have not been applied once to %v: %q, %q", m, header[addedHeader], header[removedHeader])
	default:
		return m, true
	}
	return marker{}, false
}

func (c *serverConn) readBody(m marker, request *http.Request) bool {
	c.countDelivery(m)
	got, err := readAll(request.Body, m.requestBytes)
	c.checkBytes(m, "the request body", got, m.request(), err)
	return err == nil
}

func (c *serverConn) respondHTTP(m marker, status, headers string, body []byte) (keepsAlive bool) {
	closes := c.isSerial()
	if closes {
		headers += "Connection: close\r\n"
	}
	head := fmt.Appendf(nil, "HTTP/1.1 %s\r\nX-Padding: %s\r\n%s: %d\r\n%s", status, m.padding(), backendHeader, c.index, headers)
	return c.respond(m, appendBody(head, body, m.chunked)) && !closes
}

// serveWebSocket accepts a handshake, and responds to each request message.
func (c *serverConn) serveWebSocket(m marker, key string) {
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	fmt.Fprintf(c.conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\nX-Padding: %s\r\n%s: %d\r\n\r\n",
		base64.StdEncoding.EncodeToString(sum[:]), m.padding(), backendHeader, c.index)
	for {
		op, payload, err := readMessage(c.in)
		switch {
		case err != nil:
			return
		case op == ws.OpClose:
			_, _ = c.conn.Write(appendFrame(nil, ws.OpClose, payload, false))
			return
		case op == ws.OpBinary:
			c.checkBytes(m, "the request message", payload, m.request(), nil)
			if !c.respond(m, responseFrames(m)) || m.quirk == writesStalled {
				return
			}
		}
	}
}

// responseFrames returns the response as one message, or as several if it is a flood.
func responseFrames(m marker) (frames []byte) {
	for rest := m.response(); len(rest) > 0; {
		n := min(len(rest), maxMessageBytes)
		frames, rest = appendFrame(frames, ws.OpBinary, rest[:n], false), rest[n:]
	}
	return frames
}

// isNetworkError tells a connection that has ended from bytes that cannot be parsed.
func isNetworkError(err error) bool {
	var timeout interface{ Timeout() bool }
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &timeout)
}
