package httpproxy

import "github.com/kzfast/kzfast/internal/upstream"

// logAttempt tells the access log where the request goes, and how long the backend has had it. err is nil unless the
// attempt has failed.
func (c *connection) logAttempt(err error) {
	if c.w.Ended == nil {
		return
	}
	u := c.lease.LogEntry(c.w.Loop.Now().Sub(c.req.at), err)
	if c.redirect != nil && len(c.redirect.addrs) > 0 {
		u.Addr = c.redirect.addrs[0]
	}
	c.w.LogBackend(c.v, u)
}

// logFailure tells the access log why the request gets no complete response.
func (c *connection) logFailure(err error) {
	switch {
	case c.responding: // the line says who has cut the response
	case c.connected:
		c.logAttempt(err)
	default:
		c.w.LogBackend(c.v, upstream.Unserved(err))
	}
}
