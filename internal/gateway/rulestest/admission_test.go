package rulestest

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func refusesDeniedNetwork(c *cell) {
	c.trustsProxy, c.acceptOptions = true, element("kz:client.deny", "127.0.0.0/8")
	c.refusesSubject(http.StatusForbidden)
	c.wantLimited("kz:client.deny")
}

func refusesUnlistedNetwork(c *cell) {
	c.trustsProxy, c.acceptOptions = true, element("kz:client.allow", "192.0.2.0/24")
	c.refusesSubject(http.StatusForbidden)
	c.wantLimited("kz:client.allow")
}

func refusesOrigin(c *cell) {
	c.origins = []string{c.bystander.origin}
	c.refusesSubject(http.StatusForbidden)
}

func refusesStranger(c *cell) {
	c.requireLogin()
	c.subject.user = stranger
	c.refusesSubject(http.StatusUnauthorized)
}

func refusesCertificate(c *cell) {
	c.clientCAs = []*testkit.Identity{c.bystander.ca}
	c.start()
	c.occupy()
	before := c.arrivals()
	c.connect(c.subject).wantRefused(disconnected)
	c.subject.ca = nil
	c.connect(c.subject).wantRefused(disconnected)
	c.wantArrivals(before)
}

// refusesSubject checks that the policy admits the bystander, and keeps the subject from the backend.
func (c *cell) refusesSubject(status int) {
	c.start()
	c.occupy()
	before := c.arrivals()
	c.next(c.occupant, c.subject).wantRefused(status)
	c.wantArrivals(before)
}

// wantArrivals closes all clients.
func (c *cell) wantArrivals(most int) {
	c.t.Helper()
	c.closeAll()
	if extra := c.arrivals() - most; extra > 0 {
		c.t.Errorf("the backend got %d connections or requests of a client that may not use it", extra)
	}
}

func (c *cell) wantLimited(option string) {
	c.t.Helper()
	await(c.t, "the metric counts one client for "+option, func() bool { return c.limited(option) == 1 })
}

func (c *cell) limited(option string) float64 {
	return c.members[0].metric("gateway_client_limited_total", `"`+option+`"`)
}

func limitsClientConnections(c *cell) {
	c.trustsProxy = true
	c.limitsConnections("kz:client.connections", c.subject)
}

func limitsUserConnections(c *cell) {
	c.trustsProxy = c.carrier != tcpStream // the certificate of a trusted proxy logs nobody in
	c.requireLogin()
	elsewhere := newSubject()
	elsewhere.address = "198.51.100.1"
	c.limitsConnections("kz:user.connections", elsewhere)
}

func (c *cell) limitsConnections(option string, second identity) {
	if c.state != idle {
		c.admitsOnlyOne(option, "1", second)
		return
	}
	c.acceptOptions = element(option, "1")
	c.start()
	c.enter(c.subject)
	await(c.t, "an idle connection does not count", func() bool { return c.connect(second).awaitResponse().status() == c.successStatus() })
}

func limitsHandshakeRate(c *cell) {
	c.trustsProxy = true
	c.admitsOnlyOne("kz:client.handshake.rate", "1/hour", c.subject)
}

// admitsOnlyOne checks that the subject uses up a limit once, also while it waits and across a reload, and for nobody else.
func (c *cell) admitsOnlyOne(option, value string, second identity) {
	c.acceptOptions = element(option, value)
	c.start()
	if c.state == queued {
		c.occupy()
	}
	first := c.enter(c.subject)
	c.reload()
	c.next(first, second).wantRefused(http.StatusTooManyRequests)
	c.release()
	first.wantServed()
	if c.state != queued {
		c.occupy()
	}
	c.wantLimited(option)
}

func limitsHandshakeBurst(c *cell) {
	c.trustsProxy = true
	c.acceptOptions = element("kz:client.handshake.rate", "1/hour") + element("kz:client.handshake.burst", "2") + element("kz:client.ipv6.prefix", "48")
	c.start()
	from := func(address string) *client {
		c.subject.address = address
		return c.connect(c.subject)
	}
	from("2001:db8:0:1::1").wantServed()
	c.reload()
	from("2001:db8:0:2::1").wantServed()
	from("2001:db8:0:3::1").wantRefused(http.StatusTooManyRequests)
	from("2001:db8:1::1").wantServed()
}

// throttles sends at once what a rate allows in one and a half seconds or more, and wants all of it back in order.
func throttles(option, rate string) func(*cell) {
	return func(c *cell) {
		c.acceptOptions = element(option, rate)
		c.start()
		cl := c.enter(c.subject)
		c.reload()
		messages := make([]string, 60)
		for i := range messages {
			messages[i] = fmt.Sprintf("<%08d>", i)
		}
		began := time.Now()
		cl.send(messages...)
		cl.await("all messages return in order", func(observed) bool { return containsInOrder(cl.received.String(), messages) })
		if took := time.Since(began); took < time.Second/4 || c.limited(option) == 0 {
			c.t.Errorf("all messages passed in %v, and the metric counts %v clients", took, c.limited(option))
		}
	}
}

func containsInOrder(text string, parts []string) (found bool) {
	for _, part := range parts {
		if _, text, found = strings.Cut(text, part); !found {
			return false
		}
	}
	return true
}
