package httpproxy

import (
	"cmp"
	"io"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/monotonic"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// noTimeout stands for an unlimited wait. It still gives each request a deadline, by which the queue is ordered, so a
// request keeps its position across a binary upgrade.
const noTimeout = 100 * 365 * 24 * time.Hour

// noLimits is used to parse a request that the proxy itself has written. The client's limits have been applied already,
// and the proxy's own headers and path may exceed them.
var noLimits = http1.Limits{MaxBytes: 1 << 30, MaxHeaders: 1 << 30, MaxTarget: 1 << 30, DotSegments: true}

func (c *connection) attempt() upstream.Attempt {
	return upstream.Attempt{Lease: &c.lease, Loop: c.w.Loop, Caller: c}
}

// OnAcquired implements [upstream.Caller]. It adapts the unsent request to the selected backend, and sends it on an
// idle connection if there is one. It reports false if the request needs no further attempt.
func (c *connection) OnAcquired(acquired error) bool {
	err := c.followLease()
	if err == nil && acquired == nil {
		err = c.retarget(&c.h.backends[c.lease.Backend().Index])
	}
	switch {
	case err != nil:
		c.abort(err)
		return false
	case acquired != nil:
		return true
	}
	c.req.at = c.w.Loop.Now()
	c.logAttempt(nil)
	return !c.reuseIdle()
}

func (c *connection) BeginWait() (time.Time, bool) {
	if c.req.queued.IsZero() {
		c.req.queued = runclock.Now()
	}
	if c.lease.Admission().IsHeldByLimit() { // The service is only busy. Reporting a failure would make balancers move its clients.
		c.endDial()
	} else {
		c.beginDial()
	}
	if c.req.expectsContinue { // Pausing suspends the body timeout, since the client may not send its body yet.
		c.rc.Pause()
	}
	return c.req.queued.Add(cmp.Or(max(c.h.o.ResponseTimeout, 0), noTimeout)), true
}

// Dial connects to the leased endpoint, or to the target of the redirect being followed.
func (c *connection) Dial() {
	c.since, c.mark = time.Now(), c.w.Reuse.Mark()
	if age := c.h.o.MaxAge; age > 0 { // Jitter keeps the connections of a burst from expiring together.
		c.expires = monotonic.Nanos(c.since.Add(age - rand.N(age)/4))
	}
	if c.h.o.Trust != nil {
		c.trust = c.h.o.Trust()
	}
	var to session.DialInfo
	if c.redirect != nil { // The connection counts towards the backend's load, but not towards an endpoint's health.
		c.lease.AcquireAt(c.h.upstreams.Lookup(c.backend.upstream.URI, netip.AddrPort{}))
		to = session.DialInfo{Addr: c.redirect.addrs[0], Path: c.redirect.path}
		to.Pacing = c.h.upstreams.Observe(c.backend.upstream.URI, to.Addr)
	} else if to = c.lease.DialInfo(c.backend.Path); c.backend.Reversed && c.requester != nil {
		to.Client = c.requester.RemoteAddr()
		c.client = to.Client.Addr()
	}
	to.Timeout = c.h.o.ConnectTimeout
	c.beginDial()
	c.w.Loop.Dial(to, c.open)
}

// beginDial records that the client has started waiting for a backend connection. One wait spans all attempts.
func (c *connection) beginDial() {
	if c.dial == 0 && c.rc != nil {
		c.dial = c.h.o.Outcomes.BeginDial(loophttp.OriginOf(c.requester))
	}
}

func (c *connection) endDial() {
	if c.dial != 0 {
		c.h.o.Outcomes.EndDial(c.dial)
		c.dial = 0
	}
}

// MayRetry logs a failed dial, and reports whether the pool may try another endpoint. For a redirect, whose addresses
// are not the pool's, it dials the next address itself and reports false.
func (c *connection) MayRetry(err error) bool {
	c.logAttempt(err)
	switch {
	case c.redirect == nil:
		return true
	case len(c.redirect.addrs) > 1:
		c.redirect.addrs = c.redirect.addrs[1:]
		c.Dial()
	default:
		c.fail(err)
	}
	return false
}

func (c *connection) OnUnserved(err error) {
	c.lease.CountUnserved(err)
	c.abort(err)
}

// reuseIdle sends the request on an idle connection to the leased endpoint, and reports false if there is none.
func (c *connection) reuseIdle() bool {
	if c.requester.IsRetry() || c.req.refusals > 0 || c.req.isResent || !c.lease.Admission().MayReuse() {
		return false
	}
	idle := c.h.idle(c.pool, c.lease.Endpoint(), c.isCall(), c.requester, c.req.noRetry)
	if idle == nil {
		return false
	}
	c.lease.Reuse(&idle.lease)
	idle.leavePool()
	c.endDial()
	c.socket = idle.socket
	c.t.SetHandler(c)
	c.sendBuffered()
	return true
}

// Connected is called by the transport when the dial has succeeded. It sends the buffered request.
func (c *connection) Connected() {
	c.endDial()
	c.connected = true
	c.lease.Connected(time.Since(c.since))
	if c.early != nil && !c.endDeathCheck(nil) { // early is nil if the client has disconnected.
		c.sendBuffered()
	}
}

// CanRepeat tells the transport whether the request may go to another connection if the backend has not received it.
func (c *connection) CanRepeat() bool { return c.unacked != nil }

// Acknowledged is called once the backend has received the request.
func (c *connection) Acknowledged() {
	buffers.Put(c.unacked)
	c.unacked = nil
}

// onDialError discards the failed socket, and lets the pool try the next endpoint.
func (c *connection) onDialError(err error) {
	if c.endDeathCheck(err) {
		return
	}
	c.t.SetHandler(session.Ignore{})
	c.socket = socket{}
	if c.rc == nil { // This is a subrequest to an authentication server.
		err = outage.WithoutPinningAdvice(err)
	}
	c.attempt().Fail(upstream.Unreachable, err)
}

// retarget rewrites the path and the host of the unsent request for b.
func (c *connection) retarget(b *backend) error {
	if b == c.backend {
		return nil
	}
	from, host := c.backend, b.Connect.Host
	switch {
	case !c.h.o.PublicHost || b.OwnHost:
	case from.OwnHost:
		host = cmp.Or(string(c.public), string(c.host))
	default:
		host = ""
	}
	c.backend = b
	return c.rewriteHead(func(r *http1.Request) []byte {
		target, _ := from.replacePath(string(r.Target), b.root, b.base)
		return c.replacePrefixHeader(appendHead(nil, r, target, host, nil), r)
	})
}

// rewriteHead replaces the head of the unsent request with the result of rewrite.
func (c *connection) rewriteHead(rewrite func(*http1.Request) []byte) error {
	var r http1.Request
	n, err := r.Parse(c.early.B, noLimits)
	if n == 0 {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	head := rewrite(&r)
	if len(c.requestHead) > 0 {
		c.requestHead = append(c.requestHead[:0], head...) // Copy head, because it may return to the buffer pool with c.early.
	}
	c.early.B = append(head[:len(head):len(head)], c.early.B[n:]...)
	return nil
}

// appendHead appends the head of r to dst with the given target and host, and without the headers that hidden selects.
// An empty host keeps the original, and hidden may be nil.
func appendHead(dst []byte, r *http1.Request, target, host string, hidden func(name []byte) bool) []byte {
	dst = append(append(dst, r.Method...), ' ')
	dst = append(append(dst, target...), " HTTP/1.1\r\n"...)
	for _, f := range r.Headers() {
		switch {
		case host != "" && http1.EqualFold(f.Name, "Host"):
			dst = headers.AppendLine(dst, f.Name, host)
		case hidden == nil || !hidden(f.Name):
			dst = headers.AppendLine(dst, f.Name, f.Value)
		}
	}
	return append(dst, "\r\n"...)
}

// CanRetry tells the engine whether it may drop the connection to an unresponsive backend, because the connection is
// idle or its request can be retried.
func (c *connection) CanRetry() bool {
	return c.requester == nil || !c.req.noRetry && !c.responding && c.mayResend()
}

// mayResend reports whether a request that a backend may have received can be sent again. That happens at most once,
// whether it got no response or a status that asks for a retry.
func (c *connection) mayResend() bool {
	return !c.req.isResent && !c.requester.IsRetry()
}

// canRepeatHead reports whether requestHead is the whole request, and may be sent on another connection.
func (c *connection) canRepeatHead() bool {
	return len(c.requestHead) > 0 && !c.req.noRetry && c.private == nil && c.redirect == nil && !c.isHTTP2()
}

// retryElsewhere retries the request at another endpoint if status is configured for that, and reports whether it did.
func (c *connection) retryElsewhere(status int) bool {
	if !c.canRepeatHead() || !c.mayResend() || !c.lease.RetryElsewhere(status) {
		return false
	}
	c.req.isResent = true
	c.logAttempt(c.lease.Err())
	c.closeSocket(session.Transport.Close)
	c.socket, c.early = socket{}, buffers.Clone(c.requestHead)
	c.attempt().Start()
	return true
}

// retry resends a request that got no response, if that is safe, and reports whether it did. After a failure on a
// reused connection, the same endpoint may get the request, because a server may close an idle connection at any time.
// Otherwise another endpoint gets it, except that a sticky client stays until its endpoint refuses connections.
func (c *connection) retry() bool {
	if !c.mayResend() {
		return false
	}
	if !c.reused && len(c.h.upstreams.Endpoints()) == 1 && !c.h.upstreams.MayBeVirtualIP() && !c.h.upstreams.ShouldFailOver(c.lease.Endpoint()) {
		return false
	}
	if p := c.pool; (!c.reused || c.h.upstreams.ResendsElsewhere()) && !c.lease.IsSticky() {
		p.avoid = c.lease.Endpoint()
		defer func() { p.avoid = nil }() // The defer also clears it after a panic.
	}
	c.lease.Release()
	retried := c.requester.Retry()
	if retried && !c.reused {
		c.lease.Endpoint().Dropped()
	}
	return retried
}
