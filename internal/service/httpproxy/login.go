package httpproxy

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// NTLM and Negotiate authenticate a connection rather than a request (RFC 4559 §6). A backend socket that has carried
// such a request is private: it is never pooled, serves only that client's connection, and is closed with it.

// A privateConn ties a backend socket to one client connection, as the [loophttp.Companion] of that connection.
type privateConn struct {
	c         *connection
	hasClient bool
}

// writeRequest sends p, which begins with a request head, and makes the socket private if the request uses NTLM or
// Negotiate. Every request head must be sent through it.
func (c *connection) writeRequest(p []byte) {
	if c.private == nil && http1.HeadHasConnectionAuth(p) {
		c.makePrivate()
	}
	c.t.Write(p)
}

func (c *connection) makePrivate() {
	c.private = &privateConn{c: c}
	c.requester.Attach(c.private)
	c.private.hasClient = c.requester.Attached() == c.private // Attach has no effect if the client has already disconnected.
}

// isIdle reports whether the private socket is still open and has no request in flight. It is false after a redial,
// which replaces the socket.
func (l *privateConn) isIdle() bool { return l.c.private == l && l.c.connected && l.c.requester == nil }

// take returns the private connection for the client's next request, or nil if it is busy or closed.
func (l *privateConn) take() *connection {
	if !l.c.isIntact() {
		l.Close()
	}
	if !l.isIdle() {
		return nil
	}
	return l.c
}

// Close implements [loophttp.Companion]. A response that is under way may outlast the client's connection.
func (l *privateConn) Close() {
	l.hasClient = false
	if l.isIdle() {
		l.c.close()
	}
}
