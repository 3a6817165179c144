package rulestest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// An invalid acknowledgement counts toward the client's rate, at the owner of the stream and at any other member. A valid one
// never does, and passes even when the client is over its rate. The subtests are named FAULT/PATH.
func TestInvalidAcknowledgementsAreRateLimited(t *testing.T) {
	const burst = 3
	for fault, change := range map[string]func(*roamer){
		"guessed-id":     func(r *roamer) { r.id = r.id[:17] + "AAAAA" },
		"guessed-owner":  func(r *roamer) { r.id = strings.Repeat("A", len(r.id)) },
		"guessed-secret": func(r *roamer) { r.secret = strings.Repeat("A", len(r.secret)) },
		"beyond-the-end": func(r *roamer) { r.position += 1000 },
	} {
		for name, http2 := range map[string]bool{"bytes": false, "bytes-h2": true} {
			for suffix, isRelayed := range map[string]bool{"": false, "-relayed": true} {
				t.Run(fault+"/"+name+suffix, func(t *testing.T) {
					t.Parallel()
					p := path{name: name, carrier: streamRequest, service: resumable(httpProxyTo("http", "events")), http2: http2, route: eitherMember}
					c := &returnCell{cell: newCell(t, p), isRelayed: isRelayed}
					c.roamer = &roamer{site: c.site, by: byOffset, who: c.subject}
					c.acceptOptions = element("kz:client.handshake.rate", "1/hour") + element("kz:client.handshake.burst", fmt.Sprint(burst))
					c.begin()
					for range 2 * burst {
						c.wantAcknowledged(*c.roamer, http.StatusNoContent)
					}
					intruder := *c.roamer
					change(&intruder)
					for range burst { // the first request has not counted: handshakes have a bucket of their own
						c.wantAcknowledged(intruder, http.StatusGone)
					}
					c.wantAcknowledged(intruder, http.StatusTooManyRequests)
					await(t, "the refusal is logged", func() bool {
						return strings.Contains(c.members[0].log.String()+c.members[1].log.String(), "kz:client.handshake.rate")
					})
					c.wantAcknowledged(*c.roamer, http.StatusNoContent)
					c.backend.push("undisturbed")
					c.roamer.want("undisturbed")
				})
			}
		}
	}
}

// wantAcknowledged sends an acknowledgement of r on a connection of its own.
func (c *returnCell) wantAcknowledged(r roamer, want int) {
	c.t.Helper()
	address := c.behind
	if c.isRelayed {
		address = c.address
	}
	res := r.request(address, fmt.Sprintf("Kz-Session: %s ack %d", r.secret, r.position))
	if res.Body.Close(); res.StatusCode != want {
		c.t.Fatalf("the acknowledgement got %s, want %d", res.Status, want)
	}
}

// A client gives up a silent connection only if a refusal says that the owner has none for the stream.
func TestRefusedReturnSaysWhetherItsStreamIsLost(t *testing.T) {
	for name, isRelayed := range map[string]bool{"owner": false, "relayed": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := path{name: name, carrier: streamRequest, service: resumable(httpProxyTo("http", "events")), route: eitherMember}
			c := &returnCell{cell: newCell(t, p)}
			c.roamer = &roamer{site: c.site, by: byOffset, who: c.subject, credentials: []string{"Cookie: sid=1"}}
			c.begin()
			want := func(stream, header string) {
				r := *c.roamer
				r.credentials = []string{"Cookie: sid=renewed"}
				res := r.request(map[bool]string{false: c.behind, true: c.address}[isRelayed], "Kz-Session: "+r.secret+" 0")
				if res.Body.Close(); res.StatusCode != http.StatusGone || res.Header.Get("Kz-Session") != header {
					t.Errorf("the return to %s stream got %s with %v", stream, res.Status, res.Header)
				}
			}
			want("a connected", "")
			c.leave()
			want("an absent", "lost")
			c.members[0].call("POST", "/api/v1/sessions/close", `{"filter":["absent?"]}`)
			await(t, "the stream ends", func() bool { _, open := c.backend.counts(); return open == 0 })
			want("an ended", "lost")
		})
	}
}

// The roamer fails the test if a cache may store the response.
func TestReturnThatFindsNoServiceCannotBeCached(t *testing.T) {
	t.Parallel()
	c := &returnCell{cell: newCell(t, path{name: "bytes", carrier: streamRequest, service: resumable(httpProxyTo("http", "events"))})}
	c.roamer = &roamer{site: c.site, by: byOffset, who: c.subject}
	c.begin()
	elsewhere := *c.site
	elsewhere.name, c.roamer.site = "missing", &elsewhere
	c.wantAcknowledged(*c.roamer, http.StatusNotFound)
}
