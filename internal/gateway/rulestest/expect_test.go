package rulestest

import (
	"crypto/rand"
	"net/http"
	"strings"
)

func (c *client) wantAdmitted() *client {
	c.site.t.Helper()
	if o := c.awaitResponse(); o.status() != c.site.successStatus() {
		c.site.t.Fatalf("not admitted: %v", c)
	}
	return c
}

// wantServed checks that the service works for the client now.
func (c *client) wantServed() *client {
	c.site.t.Helper()
	c.wantAdmitted()
	token, before := rand.Text()[:8], len(c.received.String())
	works := func(observed) bool { return strings.Contains(c.received.String(), token) }
	switch carrier := c.site.carrier; {
	case carrier.holds == holdsNothing:
		if c.awaitEnd().err != nil {
			c.site.t.Fatalf("incomplete response: %v", c)
		}
		return c
	case carrier.holds == holdsDownload: // more than the buffers on the way hold
		works = func(observed) bool { return (len(c.received.String())-before)<<10 > 4*downloadBuffer }
	case carrier.sends:
		c.send(token)
	default:
		arrived := works
		works = func(o observed) bool {
			c.site.backend.push(token) // again and again, as the gateway may still be connecting
			return arrived(o)
		}
	}
	if c.await("the client is served", func(o observed) bool { return o.hasEnded() || works(o) }).hasEnded() {
		c.site.t.Fatalf("not served: %v", c)
	}
	return c
}

// disconnected stands for a refusal without a response.
const disconnected = 0

// wantRefused checks that a new client is turned away with a status, in the way of its carrier.
func (c *client) wantRefused(status int) {
	c.site.t.Helper()
	isTemporary := status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
	switch o := c.awaitResponse(); {
	case !c.site.carrier.speaksHTTP():
		const greeting = "greeting"
		c.send(greeting)
		c.await("the client is refused", func(o observed) bool { return o.hasEnded() || c.received.String() != "" })
		if c.received.String() != "" {
			c.site.t.Fatalf("not refused: %v", c)
		}
	case c.site.carrier == eventSource && isTemporary: // a browser would give up after such a status
		if c.awaitEnd(); o.status() != http.StatusOK || !strings.Contains(c.received.String(), "retry:") {
			c.site.t.Fatalf("want a stream that ends with a time to retry: %v", c)
		}
	case o.status() != status:
		c.site.t.Fatalf("want status %d: %v", status, c)
	case isTemporary && o.send == nil && o.response.Header.Get("Retry-After") == "": // the extended handshake has none inside
		c.site.t.Fatalf("no Retry-After: %v", c)
	}
}

// watchFlow stands in for what UDP does not tell a client: it ends c when the gateway has refused or forgotten it.
func watchFlow(c *client) {
	m := c.site.members[0]
	refusals := func() float64 {
		return m.metric("gateway_listener_rejected_total") + m.metric("gateway_client_limited_total")
	}
	before := refusals()
	c.poll = func() {
		hasArrived := c.received.String() != "" || refusals() > before
		if hasArrived && !strings.Contains(m.call("GET", "/api/v1/sessions", ""), `"`+c.conn.LocalAddr().String()+`"`) {
			c.end(nil)
		}
	}
}
