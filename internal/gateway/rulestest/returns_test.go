package rulestest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func resumable(s service) service {
	s.properties += element("kz:client.grace", "2 minutes")
	return s
}

var resumablePaths = []struct {
	path
	by resumption
}{
	{path{name: "ws-proxy", carrier: webSocket, service: resumable(proxyTo("ws"))}, bySocket},
	{path{name: "ws-forward-tls", carrier: webSocket, service: resumable(forwardingTo("ws")), tls: true}, bySocket},
	{path{name: "ws-httpproxy", carrier: webSocket, service: resumable(httpProxyTo("http", "chat"))}, bySocket},
	{path{name: "events", carrier: streamRequest, service: resumable(httpProxyTo("http", "events"))}, byEventID},
	{path{name: "events-h2", carrier: streamRequest, service: resumable(httpProxyTo("http", "events")), http2: true}, byEventID},
	{path{name: "bytes", carrier: streamRequest, service: resumable(httpProxyTo("http", "events"))}, byOffset},
}

// A returnCell is one rule for one kind of session, whose client returns to its owner or to the other member.
type returnCell struct {
	*cell
	roamer    *roamer
	isRelayed bool
}

var returnRules = map[string]func(*returnCell){
	"resumes": func(c *returnCell) {
		c.requireLogin()
		c.begin()
		for range 4 { // enough to arrive on both loops
			c.leave()
			c.wantResumes()
		}
		c.wantSecretKept()
	},
	"displaces": func(c *returnCell) {
		c.begin()
		old := *c.roamer
		c.wantResumes()
		if old.by == bySocket {
			old.send(lateMessage)
		} else if rest, err := io.ReadAll(old.body); err == nil || strings.Contains(string(rest), "next") {
			c.t.Errorf("the old response goes on with %q, and ends with %v", rest, err)
		}
		c.wantResumes()
		c.wantNoMessages()
	},
	"guessed-id": func(c *returnCell) {
		c.refuses(lost, func(r *roamer) { r.id = r.id[:17] + "AAAAA" })
	},
	"guessed-secret": func(c *returnCell) {
		c.refuses(lost, func(r *roamer) { r.secret = strings.Repeat("A", len(r.secret)) })
	},
	"other-user": func(c *returnCell) {
		c.requireLogin()
		c.refuses(lost, func(r *roamer) { r.who = c.bystander })
	},
	"other-credentials": func(c *returnCell) {
		c.service.properties += element("kz:client.credentials", "auto")
		c.roamer.credentials = []string{"Cookie: sid=ann; cart=1", "Authorization: Bearer ann"}
		c.begin()
		c.roamer.credentials[0] = "Cookie: cart=2; sid=ann"
		c.wantResumes()
		for _, other := range [][]string{nil, {"Cookie: sid=bob; cart=1", "Authorization: Bearer ann"}, {"Cookie: sid=ann", "Authorization: Bearer bob"}} {
			intruder := *c.roamer
			intruder.credentials = other
			if got := c.comeBack(&intruder); got != lost {
				c.t.Errorf("the return with %q got %d", other, got)
			}
		}
		c.backend.push("undisturbed")
		c.roamer.want("undisturbed")
	},
	"any-credential": func(c *returnCell) {
		c.roamer.credentials = []string{"Cookie: who=a1n2n3f4e5d6c7b8; rl_session=1a9b8c7d6e5f4a3b; cart=1"}
		c.begin()
		c.roamer.credentials[0] = "Cookie: who=a1n2n3f4e5d6c7b8; rl_session=2a9b8c7d6e5f4a3b; cart=2"
		c.leave()
		c.wantResumes()
		c.reload()
		for _, other := range [][]string{nil, {"Cookie: who=b1o2b3f4e5d6c7b8; rl_session=3a9b8c7d6e5f4a3b; cart=1"}} {
			intruder := *c.roamer
			intruder.credentials = other
			if intruder.by == byOffset {
				c.wantAcknowledged(intruder, http.StatusGone)
			}
			if got := c.comeBack(&intruder); got != lost {
				c.t.Errorf("the return with %q got %d", other, got)
			}
		}
		c.backend.push("undisturbed")
		c.roamer.want("undisturbed")
	},
	"other-service": func(c *returnCell) {
		c.refuses(lost, func(r *roamer) {
			other := *r.site
			other.name, r.site = "other", &other
		})
	},
	"login": func(c *returnCell) {
		c.requireLogin()
		c.refuses(http.StatusUnauthorized, func(r *roamer) { r.who.user = stranger })
	},
	"forward-auth": func(c *returnCell) {
		c.requireForwardAuth()
		c.refuses(http.StatusFound, func(r *roamer) { r.who.user = stranger })
		c.leave()
		c.wantResumes()
	},
	"forward-auth-renewed-cookie": func(c *returnCell) { // without a user, the session is bound to the cookie
		server := freeport.NewServer(c.t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Set-Cookie", "sid=new") }))
		c.t.Cleanup(server.Close)
		c.forwardAuth, c.roamer.credentials = server.URL, []string{"Cookie: sid=old"}
		c.refuses(lost, func(r *roamer) { r.credentials = []string{"Cookie: sid=other"} })
		c.roamer.credentials = []string{"Cookie: sid=new"}
		c.wantResumes()
	},
	"forward-auth-rotating-cookie": rotatesCookie,
	"forward-auth-behind-proxy":    describesPublicURL,
	"forward-auth-other-user": func(c *returnCell) {
		c.requireForwardAuth()
		c.refuses(lost, func(r *roamer) { r.who = c.bystander })
	},
	"origin": func(c *returnCell) {
		c.origins = []string{c.subject.origin}
		c.refuses(http.StatusForbidden, func(r *roamer) { r.who.origin = c.bystander.origin })
	},
	"network": func(c *returnCell) {
		c.trustsProxy, c.acceptOptions = true, element("kz:client.deny", c.bystander.address)
		c.refuses(http.StatusForbidden, func(r *roamer) { r.who.address = c.bystander.address })
	},
	"certificate": func(c *returnCell) {
		c.login, c.users = byCertificate, []string{c.subject.user}
		c.requireCertificate()
		c.begin()
		c.leave()
		c.wantResumes()
	},
	"connections": func(c *returnCell) {
		c.acceptOptions = element("kz:client.connections", "1")
		c.begin()
		c.leave()
		c.wantResumes()
		second := &roamer{site: c.site, by: c.roamer.by, who: c.subject}
		res := second.request(c.behind, "Kz-Session: word")
		if res.Body.Close(); res.StatusCode != http.StatusTooManyRequests {
			c.t.Errorf("beside a resumed session, a new one got %s", res.Status)
		}
		c.wantResumes()
	},
	"drain": func(c *returnCell) {
		c.begin()
		c.leave()
		for _, m := range c.members {
			m.drain("0s")
		}
		c.wantResumes()
	},
	"reload": func(c *returnCell) {
		c.begin()
		c.reload()
		c.leave()
		c.service.properties = element("kz:client.grace", "1 minute") + element("kz:client.window", "8k")
		if closed := c.reload(); closed > 0 {
			c.t.Errorf("the reload has closed %d connections", closed)
		}
		c.wantResumes()
	},
	"user-removed": func(c *returnCell) {
		c.requireLogin()
		c.endsAbsent(http.StatusUnauthorized, func() { c.users = c.users[1:]; c.wantReported(c.reload(), true) })
	},
	"address-denied": func(c *returnCell) {
		c.endsAbsent(http.StatusForbidden, func() { c.acceptOptions = element("kz:client.deny", loopback); c.wantReported(c.reload(), true) })
	},
	"origin-removed": func(c *returnCell) {
		c.origins = []string{c.bystander.origin, c.subject.origin}
		c.endsAbsent(http.StatusForbidden, func() { c.origins = c.origins[:1]; c.wantReported(c.reload(), true) })
	},
	"kick": func(c *returnCell) {
		c.requireLogin()
		c.endsAbsent(lost, func() { c.members[0].call("POST", "/api/v1/sessions/close", `{"filter":["user=`+c.subject.user+`"]}`) })
	},
	"session-timeout": func(c *returnCell) {
		c.requireLogin()
		c.sessionTimeout = 4 * time.Second
		c.endsAbsent(lost, func() {})
	},
	"grace": func(c *returnCell) {
		c.service.properties = element("kz:client.grace", "2 s")
		c.endsAbsent(lost, func() {})
	},
}

// The subtests are named RULE/PATH.
func TestEveryRuleOnEveryReturn(t *testing.T) {
	testkit.Slow(t)
	for name, check := range returnRules {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, p := range resumablePaths {
				for suffix, isRelayed := range map[string]bool{"": false, "-relayed": true} {
					t.Run(p.name+suffix, func(t *testing.T) {
						t.Parallel()
						p := p
						p.route = eitherMember
						c := &returnCell{cell: newCell(t, p.path), isRelayed: isRelayed}
						c.roamer = &roamer{site: c.site, by: p.by, who: c.subject}
						check(c)
					})
				}
			}
		})
	}
}

func (c *returnCell) begin() {
	c.t.Helper()
	c.start()
	c.roamer.begin()
}

func (c *returnCell) comeBack(r *roamer) int {
	c.t.Helper()
	if c.isRelayed {
		return r.comeBack(c.address)
	}
	return r.comeBack(c.behind)
}

// leave resets the client's connection, and waits until its owner has noticed.
func (c *returnCell) leave() {
	c.t.Helper()
	c.roamer.conn.reset()
	await(c.t, "the client is absent", func() bool { return c.members[0].metric("gateway_resumable_absent") == 1 })
}

// wantResumes checks that the client gets what the backend sends before and after its return, and that the backend notices
// nothing.
func (c *returnCell) wantResumes() {
	c.t.Helper()
	r, before := c.roamer, c.arrivals()
	missed := fmt.Sprint("missed ", r.position)
	c.backend.push(missed)
	if got := c.comeBack(r); got != resumed {
		c.t.Fatalf("the return got %d", got)
	}
	c.backend.push("next")
	r.want(missed, "next")
	if c.arrivals() != before {
		c.t.Error("the backend has seen the return")
	}
}

// refuses checks that a return fails when it is changed, and that the real client notices nothing.
func (c *returnCell) refuses(want int, change func(*roamer)) {
	c.t.Helper()
	c.begin()
	intruder := *c.roamer
	change(&intruder)
	if got := c.comeBack(&intruder); got != want {
		c.t.Errorf("the return got %d, want %d", got, want)
	}
	c.backend.push("undisturbed")
	c.roamer.want("undisturbed")
	c.wantSecretKept()
}

// endsAbsent checks that end closes the backend connection of an absent client, whose return then gets want.
func (c *returnCell) endsAbsent(want int, end func()) {
	c.t.Helper()
	c.begin()
	c.leave()
	end()
	await(c.t, "the backend connection ends", func() bool { _, open := c.backend.counts(); return open == 0 })
	if got := c.comeBack(c.roamer); got != want {
		c.t.Errorf("the return got %d, want %d", got, want)
	}
}

func (c *returnCell) wantSecretKept() {
	c.t.Helper()
	seen := c.backend.received.String()
	if strings.Contains(strings.ToLower(seen), "resume") {
		c.t.Errorf("the backend got %s", seen)
	}
	for _, m := range c.members {
		seen += m.log.String() + m.accessLog.String() + m.call("GET", "/api/v1/sessions", "") + m.call("GET", "/api/v1/refusals", "")
	}
	if strings.Contains(seen, c.roamer.secret) {
		c.t.Errorf("the secret %s is in\n%s", c.roamer.secret, seen)
	}
}
