package httpproxy

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/upstream"
)

// BackendAddr implements [session.BackendHolder].
func (c requestHandler) BackendAddr() netip.AddrPort {
	if c.redirect != nil && len(c.redirect.addrs) > 0 {
		return c.redirect.addrs[0]
	}
	return c.lease.LogEntry(0, nil).Addr
}

// BackendAddr implements [session.BackendHolder].
func (t *upgradeClaim) BackendAddr() netip.AddrPort { return t.lease.LogEntry(0, nil).Addr }

// PromiseSlot implements [session.BackendHolder].
func (t *upgradeClaim) PromiseSlot() bool { return t.lease.PromiseSlot() }

// logAttempt records the backend and its response time in the request's access log entry. err is nil unless the attempt
// failed.
func (c *connection) logAttempt(err error) {
	if c.w.Ended == nil {
		return
	}
	u := c.lease.LogEntry(c.w.Loop.Now().Sub(c.req.at), err)
	u.Addr = requestHandler{c}.BackendAddr()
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
