package rulestest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

func forgeClaims(req *http.Request) {
	for _, name := range []string{"X-Claim-Sub", "x_claim_sub", "X-Claim-Absent", "X.CLAIM.ABSENT"} {
		req.Header[name] = []string{"forged"}
	}
}

// passesClaims checks each request that reaches the backend, also one that a reload or a handover has delayed.
func passesClaims(c *cell) {
	c.login = byToken
	c.service.properties += element("kz:claim.header", "X-Claim-Sub: sub") + element("kz:claim.header", "X-Claim-Absent: absent")
	c.start()
	first := c.connect(c.bystander, forgeClaims).wantServed()
	want := []string{"X-Claim-Sub[ann]"}
	c.wantClaims(want)
	if c.state == queued {
		c.occupant = first
	}
	c.enter(c.subject, forgeClaims)
	c.reload()
	c.release()
	if want = append(want, "X-Claim-Sub[joe]"); c.state == inHandover {
		want = append(want, "X-Claim-Sub[joe]")
	}
	c.wantClaims(want)
}

func (c *cell) wantClaims(want []string) {
	c.t.Helper()
	claims := func() []string { return c.backend.headersWith("claim") }
	await(c.t, "the backend gets the claims", func() bool { return len(claims()) >= len(want) })
	if got := claims(); !slices.Equal(got, want) {
		c.t.Errorf("the backend got %q, want %q", got, want)
	}
}

// headersWith returns, for each request, the headers whose names contain one of the words.
func (b *backend) headersWith(words ...string) (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range b.headers {
		var lines []string
		for name, values := range h {
			if slices.ContainsFunc(words, func(word string) bool { return strings.Contains(strings.ToLower(name), word) }) {
				lines = append(lines, fmt.Sprint(name, values))
			}
		}
		if slices.Sort(lines); lines != nil { // else a health check
			all = append(all, strings.Join(lines, " "))
		}
	}
	return all
}
