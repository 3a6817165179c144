package rulestest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// This file has the reloads that withdraw access without a change to the rules of the client's own service.

// startBelow has all clients use a path below the accept URI.
func (c *cell) startBelow() {
	if c.below = "/inner"; strings.HasSuffix(c.prefix(), "/") {
		c.below = "inner/"
	}
}

func deniesAddressBelow(c *cell) {
	c.startBelow()
	c.trustsProxy = true
	c.withdraws(withdrawal{closeCode: 1008, refusal: http.StatusForbidden, byReload: func() {
		c.inner = &policy{acceptOptions: element("kz:client.deny", loopback), login: c.login}
	}})
}

func requiresLoginBelow(c *cell) {
	c.startBelow()
	c.withdrawsEverybody(1012, func() { c.inner = &policy{login: byPassword, users: []string{c.bystander.user}} })
}

func distrustsProxy(c *cell) {
	c.subject.address = "192.0.2.9"
	c.trustsProxy, c.acceptOptions = true, element("kz:client.allow", "192.0.2.0/24")
	c.withdrawsEverybody(1008, func() { c.distrustsProxy = true })
}

func removesService(c *cell) { c.withdrawsEverybody(1001, func() { c.name = "other" }) }

// withdrawsEverybody is [cell.withdraws] for a change that spares no client, and that is taken back in the end.
func (c *cell) withdrawsEverybody(closeCode int, change func()) {
	c.start()
	c.occupy()
	cl := c.enter(c.subject)
	name, rules := c.name, c.policy
	change()
	if c.reload() == 0 {
		c.t.Error("the reload reports no closed connection")
	}
	before := c.arrivals()
	cl.send(lateMessage)
	c.release()
	if o := cl.awaitResponse(); o.status() == c.successStatus() {
		if c.state != served && !c.isAdmittedWhileWaiting() {
			c.t.Errorf("not refused: %v", cl)
		}
		if cl.awaitEnd().closeCode != closeCode && c.carrier.closeCodes {
			c.t.Errorf("want close code %d: %v", closeCode, cl)
		}
	}
	c.name, c.policy = name, rules
	c.reload()
	c.connect(c.bystander).wantServed() // by now the gateway has dealt with all who came earlier
	c.wantArrivals(before + 1)
	c.wantNoMessages()
}

func TestServiceBelowJudgesEmulatedAndExtendedWebSockets(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, carrier := range map[string]*carrier{"emulated": emulatedWebSocket, "extended": extendedWebSocket} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requiresLoginBelow(newCell(t, path{carrier: carrier, service: forwardingTo("ws")}))
		})
	}
}

func TestServiceBelowSparesWhomItAdmitsAndOtherPaths(t *testing.T) {
	t.Parallel()
	for name, service := range map[string]service{"proxy": forwardingTo("ws"), "http.proxy": httpProxyTo("http", "chat")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCell(t, path{carrier: webSocket, service: service})
			c.trustsProxy = true
			c.requireLogin()
			c.start()
			outside := c.connect(c.subject).wantServed()
			c.startBelow()
			admitted := c.connect(c.bystander).wantServed()
			c.inner = &policy{acceptOptions: element("kz:client.deny", loopback), login: byPassword}
			for range 2 {
				c.wantReported(c.reload(), false)
				outside.wantServed()
				admitted.wantServed()
			}
		})
	}
}

func TestIdleConnectionForgetsTheClientThatAFormerProxyHasNamed(t *testing.T) {
	t.Parallel()
	c := newCell(t, path{carrier: shortRequest, service: httpProxyTo("http", "page")})
	c.trustsProxy, c.acceptOptions = true, element("kz:client.allow", c.bystander.address)
	c.start()
	conn := c.connect(c.bystander).wantServed().conn
	c.trustsProxy = false
	c.reload()
	c.connectOn(conn, c.bystander).wantRefused(http.StatusForbidden)
}
