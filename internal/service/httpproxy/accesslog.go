package httpproxy

import "github.com/kzfast/kzfast/internal/upstream"

// logAttempt records the backend and its response time in the request's access log entry. err is nil unless the attempt
// failed.
func (c *connection) logAttempt(err error) {
	if c.w.Ended == nil {
		return
	}
	u := c.lease.LogEntry(c.w.Loop.Now().Sub(c.req.at), err)
	if c.redirect != nil && len(c.redirect.addrs) > 0 {
		u.Addr = c.redirect.addrs[0]
	}
	c.w.LogBackend(c.requester, u)
}

// logFailure records in the access log why the request gets no complete response.
func (c *connection) logFailure(err error) {
	switch {
	case c.responding: // The log entry already says who aborted the response.
	case c.connected:
		c.logAttempt(err)
	default:
		c.w.LogBackend(c.requester, upstream.Unserved(err))
	}
}
