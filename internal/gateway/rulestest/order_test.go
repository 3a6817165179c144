package rulestest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// An orderCase is a request with one or two violations, for a service of its own.
type orderCase struct {
	*site
	title      string
	violations []violation
	want       string
}

func (c *orderCase) has(v violation) bool { return slices.Contains(c.violations, v) }

// Clients depend on these responses. Not parallel: it fills the memory of the process.
func TestOrderOfRefusals(t *testing.T) {
	testkit.Slow(t)
	ballast := limitMemory(t)
	var cases []*orderCase
	var members []*member
	var canaries []*site
	for _, o := range orders {
		first := newSite(t, o.path, policy{login: byPassword, users: []string{newSubject().user}, origins: []string{newSubject().origin}})
		canary := newSite(t, path{carrier: webSocket, service: echo}, policy{})
		own, config := o.cases(first), canary.serviceXML("")+first.pagesXML()
		for _, c := range own {
			config += c.configuration()
		}
		m := startMember(t, config+first.securityXML())
		for _, c := range own {
			c.prepare(m)
		}
		cases, members, canaries = append(cases, own...), append(members, m), append(canaries, canary)
	}
	run := func(draining, full bool) {
		for _, c := range cases {
			if c.has(memberDraining) == draining && c.has(memberFull) == full {
				t.Run(c.title, c.check)
			}
		}
	}

	run(false, false)
	for i, m := range members {
		m.drain("0s")
		await(t, "the drain has begun", func() bool { return canaries[i].connect(newSubject()).awaitResponse().status() == 503 })
	}
	run(true, false)
	ballast.fill(members...)
	run(true, true)
	for _, m := range members {
		m.call("DELETE", "/drain", "")
	}
	run(false, true)
}

// cases returns each violation alone and with each later one. They share the address and the backend of first.
func (o order) cases(first *site) (cases []*orderCase) {
	for i, winner := range o.refusals {
		if winner.response == notPinned {
			continue
		}
		for _, loser := range o.refusals[i:] {
			s := *first
			s.name = fmt.Sprint(o.name, len(cases))
			c := &orderCase{site: &s, title: o.name + "/" + string(winner.violation), violations: []violation{winner.violation}, want: winner.response}
			if loser != winner {
				c.title, c.violations = c.title+"-and-"+string(loser.violation), append(c.violations, loser.violation)
			}
			closes := c.has(memberDraining) || o.closesWhenFull && c.has(memberFull)
			if closes && !strings.HasSuffix(c.want, " closes") {
				c.want += " closes"
			}
			if o.http2 { // only the stream ends
				c.want = strings.TrimSuffix(c.want, " closes")
			}
			cases = append(cases, c)
		}
	}
	return cases
}

func (c *orderCase) configuration() string {
	for v, option := range map[violation]string{
		deniedNetwork: element("kz:client.deny", loopback),
		handshakeRate: element("kz:client.handshake.rate", "1/hour"),
		tooManyOpen:   element("kz:client.connections", "1"),
	} {
		if c.has(v) {
			c.acceptOptions += option
		}
	}
	if c.route == balanced {
		return c.balancerXML() + c.serviceXML("")
	}
	return c.serviceXML("")
}

// prepare has another client use up the limits, and stops the service.
func (c *orderCase) prepare(m *member) {
	if (c.has(handshakeRate) || c.has(tooManyOpen)) && !c.has(deniedNetwork) {
		c.connect(newSubject()).wantAdmitted()
	}
	if c.has(serviceStopped) {
		m.call("POST", "/api/v1/services/"+c.name+"/stop", "")
	}
}

func (c *orderCase) check(t *testing.T) {
	c.t = t
	id := newSubject()
	if c.has(foreignOrigin) {
		id.origin = newBystander().origin
	}
	if c.has(wrongLogin) {
		id.user = stranger
	}
	got, want := describe(c.connect(id, c.spoil)), c.want
	if c.has(memberDraining) && c.carrier == emulatedWebSocket { // it stays open on a loop that has emulated WebSockets
		got, want = strings.TrimSuffix(got, " closes"), strings.TrimSuffix(want, " closes")
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// spoil puts the violations into a request that are not about the client.
func (c *orderCase) spoil(req *http.Request) {
	if c.has(pathBelow) {
		req.URL.Path = strings.Replace(req.URL.Path, c.name, c.name+"/below", 1)
	}
	switch {
	case !c.has(malformed):
	case c.carrier == emulatedWebSocket:
		req.Header.Set("X-WebSocket-Version", "wseb-9")
	case c.carrier.scheme == "sse":
		req.Method = "DELETE"
	default:
		req.Header.Set("Sec-WebSocket-Version", "7")
	}
}

// describe returns the status of a client's response, and a word for each thing that a client would act on.
func describe(c *client) string {
	o := c.awaitResponse()
	if o.response == nil {
		return fmt.Sprint("no response: ", o.err)
	}
	if o.status() == http.StatusOK && c.site.carrier == eventSource {
		c.awaitEnd()
	}
	words := []string{fmt.Sprint(o.status())}
	for _, word := range []struct {
		text    string
		applies bool
	}{
		{"inner", o.send != nil},
		{"cors", o.response.Header.Get("Access-Control-Allow-Origin") == c.id.origin},
		{"challenge", strings.HasPrefix(o.response.Header.Get("WWW-Authenticate"), `Basic realm="Demo"`)},
		{"retry-after", o.response.Header.Get("Retry-After") != ""},
		{"reconnect", strings.Contains(c.received.String(), "retry:")},
		{"closes", !staysOpen(c)},
	} {
		if word.applies {
			words = append(words, word.text)
		}
	}
	return strings.Join(words, " ")
}

// staysOpen reports whether a refused client can send another request on its connection.
func staysOpen(c *client) bool {
	if send := c.observed().send; send != nil {
		send("GET " + c.site.prefix() + " HTTP/1.1\r\n\r\n")
		return !c.await("the inner request is answered", func(o observed) bool { return o.hasEnded() || c.received.String() != "" }).hasEnded()
	}
	c.awaitEnd()
	req := c.site.request(c.id, "GET", "", "")
	req.URL.Path = "/nothing"
	c.conn.SetReadDeadline(time.Now().Add(*patience))
	_, err := c.conn.roundTrip(req)
	return err == nil
}
