package httpproxy

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// NTLM and Negotiate authenticate a connection rather than a request (RFC 4559 §6). A backend socket that has carried
// such a request is private: it is never pooled, serves only that client's connection, and is closed with it.

// A login ties a backend socket to one client connection, as the [httpsite.Companion] of that connection.
type login struct {
	c         *connection
	hasClient bool
}

// writeRequest sends p, which begins with a request head, and makes the socket private if the request uses NTLM or
// Negotiate. Every request head must be sent through it.
func (c *connection) writeRequest(p []byte) {
	if c.login == nil && http1.HeadLogsInConnection(p) {
		c.makePrivate()
	}
	c.t.Write(p)
}

func (c *connection) makePrivate() {
	c.login = &login{c: c}
	c.v.Attach(c.login)
	c.login.hasClient = c.v.Attached() == c.login // The stream of a disconnected client has no connection to attach to.
}

// isIdle reports whether the private socket is still open and has no request in flight. It is false after a redial,
// which replaces the socket.
func (l *login) isIdle() bool { return l.c.login == l && l.c.connected && l.c.v == nil }

// take returns the private connection for the client's next request, or nil if it is busy or closed.
func (l *login) take() *connection {
	if !l.c.isIntact() {
		l.Close()
	}
	if !l.isIdle() {
		return nil
	}
	return l.c
}

// Close implements [httpsite.Companion]. A response that is under way may outlast the client's connection.
func (l *login) Close() {
	l.hasClient = false
	if l.isIdle() {
		l.c.close()
	}
}
