package front

import (
	"bytes"
	"fmt"
	"slices"
)

// SetStatus gives the next head of that final status its version, HTTP/1.minor, and its reason
// phrase: net/http repeats the client's version and has phrases of its own. Safe for any goroutine.
func (c *LentConn) SetStatus(minor, status int, reason string) {
	line := fmt.Appendf(nil, "HTTP/1.%d %d %s", minor, status, reason)
	c.status.Store(&line)
}

const (
	version     = "HTTP/1.1 "
	askedToSend = version + "100 Continue\r\n\r\n"
)

// Write implements [net.Conn]. net/http writes the beginning of a head at the beginning of p.
// A client that has not waited for a 100 gets none (RFC 9110 §10.1.1).
func (c *LentConn) Write(p []byte) (int, error) {
	if c.eager && string(p) == askedToSend {
		return len(p), nil
	}
	line := c.status.Load()
	if line == nil || !begins(p, *line) {
		return c.Conn.Write(p)
	}
	c.status.Store(nil)
	old := bytes.IndexByte(p, '\r')
	n, err := c.Conn.Write(slices.Concat(*line, p[old:]))
	return max(n-len(*line)+old, 0), err
}

// begins reports whether p begins with a status line of the same status as line.
func begins(p, line []byte) bool {
	code := line[len(version) : len(version)+3]
	return bytes.HasPrefix(p, []byte("HTTP/1.")) && len(p) > len(version) && bytes.HasPrefix(p[len(version):], code) && bytes.IndexByte(p, '\r') > 0
}
