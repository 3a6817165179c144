package httpproxy

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// NTLM and Negotiate log in a connection rather than a request (RFC 4559 §6). A socket that has carried such a request is
// private: it enters no pool, serves only the connection of that client, and ends with it.

// A login makes a socket private, and is the [httpsite.Companion] of its client's connection.
type login struct {
	c         *connection
	hasClient bool
}

// writeRequest sends p, which begins with the head of a request. No head reaches a socket in any other way.
func (c *connection) writeRequest(p []byte) {
	if c.login == nil && http1.HeadLogsInConnection(p) {
		c.makePrivate()
	}
	c.t.Write(p)
}

func (c *connection) makePrivate() {
	c.login = &login{c: c}
	c.v.Attach(c.login)
	c.login.hasClient = c.v.Attached() == c.login // a stream whose client is absent has none
}

// isIdle reports whether the socket of l is open, and has no request. A redial gives the connection another socket.
func (l *login) isIdle() bool { return l.c.login == l && l.c.connected && l.c.v == nil }

// take returns the connection for the client's next request, or nil.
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
