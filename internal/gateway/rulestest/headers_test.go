package rulestest

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

var (
	noRequestToBackend = condition(func(p path) bool { return p.service.backend == "" || p.service.backend == "tcp" }).
				exempt("the service makes no HTTP request")
	sourceHeaders = element("kz:client.ip.header", "X-Real-IP") + element("kz:prefix.header", "X-Forwarded-Prefix")
)

func (p path) sendsOwnRequest() bool {
	return p.service.kind == "proxy" && p.service.connectOptions == ""
}

func forgeSource(req *http.Request) {
	for _, name := range []string{"X-Real-Ip", "x_real_ip", "X-Forwarded-Prefix", "X.FORWARDED.PREFIX"} {
		req.Header[name] = []string{"/forged"}
	}
}

// sources returns what each request has told the backend of its client, in any spelling.
func (b *backend) sources() []string { return b.headersWith("real", "prefix") }

// wantSources waits for as many requests, and checks what they have told the backend.
func (c *cell) wantSources(want ...string) {
	c.t.Helper()
	await(c.t, "the backend gets the requests", func() bool { return len(c.backend.sources()) >= len(want) })
	if got := c.backend.sources(); !slices.Equal(got, want) {
		c.t.Errorf("the backend got %q, want %q", got, want)
	}
}

func (c *cell) sourceOf(address string) string {
	if !c.carrier.speaksHTTP() {
		return "X-Real-Ip[" + address + "]"
	}
	return "X-Forwarded-Prefix[/" + c.name + "] X-Real-Ip[" + address + "]"
}

func replacesSourceHeaders(c *cell) {
	c.service.properties += sourceHeaders
	c.trustsProxy = true
	c.start()
	first, second := c.sourceOf(c.bystander.address), c.sourceOf(c.subject.address)
	cl := c.connect(c.bystander, forgeSource).wantServed()
	c.wantSources(first)
	if c.state == queued {
		c.occupant = cl
	}
	c.enter(c.subject)
	c.reload()
	c.release()
	if c.state == inHandover {
		c.wantSources(first, second, second)
	} else {
		c.wantSources(first, second)
	}
}

// forgedFor is the address that a client claims to have.
const forgedFor = "203.0.113.9"

func dropsForgedForwarding(c *cell) {
	if c.service.kind == "http.proxy" {
		c.service.properties += element("use-forwarded", "inject")
	}
	c.start()
	c.connect(c.subject, func(req *http.Request) {
		for _, name := range []string{"X-Forwarded-For", "x_forwarded_for", "X-Forwarded-Port", "X-Forwarded-Server", "X-Real-Ip", "Forwarded"} {
			req.Header[name] = []string{forgedFor}
		}
	}).wantServed()
	await(c.t, "the backend gets the request", func() bool { return len(c.backend.sources()) > 0 })
	c.backend.mu.Lock()
	defer c.backend.mu.Unlock()
	if got := fmt.Sprint(c.backend.headers); strings.Contains(got, forgedFor) {
		c.t.Errorf("the backend got %s", got)
	}
}

// sessionIDHeader is repeated by the backend in its response.
const sessionIDHeader = "Mcp-Session-Id"

// pinsSessionID sends an ID whose backend is gone. The remaining backend must get the bare ID, and the client a new pin.
func pinsSessionID(c *cell) {
	const stale = "kz0123456789abcdef.session-1"
	c.service.properties += element("kz:connect.policy", "hash") + element("kz:connect.hash", "session-header:"+sessionIDHeader)
	c.start()
	c.occupy()
	cl := c.enter(c.subject, func(req *http.Request) { req.Header.Set(sessionIDHeader, stale) })
	c.reload()
	c.release()
	got := cl.wantAdmitted().observed().response.Header.Get(sessionIDHeader)
	if got == stale || !regexp.MustCompile(`^kz[0-9a-f]{16}\.session-1$`).MatchString(got) {
		c.t.Errorf("the client got the ID %q, want session-1 behind the pin of its new backend", got)
	}
}

func keepsPath(c *cell) {
	c.service.properties = element("location", "https://example.com/new/") + element("kz:keep.path", "on")
	c.service.status, c.service.target = http.StatusPermanentRedirect, "a%2Fb?q=1"
	c.start()
	for _, edit := range []func(*http.Request){func(*http.Request) {}, withBody(1, false)} {
		res := c.connect(c.subject, edit).wantAdmitted().observed().response
		if got, want := res.Header.Get("Location"), "https://example.com/new/a%2Fb?q=1"; got != want {
			c.t.Errorf("redirected to %s, want %s", got, want)
		}
	}
}

func fallsBackBehindTheLogin(c *cell) {
	c.service.properties, c.service.target = element("kz:fallback", c.service.target), "deep/link"
	c.requireLogin()
	c.start()
	c.connect(c.subject).wantServed()
	c.subject.user = stranger
	c.connect(c.subject).wantRefused(http.StatusUnauthorized)
}

func setsResponseHeader(c *cell) {
	c.service.properties += element("kz:response.header.set", "X-Frame-Options: DENY")
	c.start()
	if h := c.connect(c.subject).wantAdmitted().observed().response.Header; h.Get("X-Frame-Options") != "DENY" {
		c.t.Errorf("the response has %v", h)
	}
}

func servesPathWithoutSlash(c *cell) {
	c.hasBarePath = true
	c.start()
	c.connect(c.subject).wantServed()
	c.connect(c.subject, func(req *http.Request) { req.URL.Path = "/" + c.name + "x" }).wantRefused(http.StatusNotFound)
}
