//go:build linux

package security

import (
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/kzfast/kzfast/e2e/harness"
)

func repeatedHost() []string {
	authority := strings.Repeat("a", 4000)
	return append([]string{":method", "GET", ":scheme", "https", ":authority", authority, ":path", "/"},
		slices.Repeat([]string{"host", strings.ToUpper(authority)}, 120_000)...)
}

func TestRepeatedHostIsRefusedAndLogged(t *testing.T) {
	t.Parallel()
	m := startSite(t, func(http.ResponseWriter, *http.Request) {})
	c := dialFrames(t, m)
	c.request(true, repeatedHost())
	c.redial(m) // encoding that request can take longer than the gateway waits for it
	if c.flush(); c.status() != "431" {
		t.Error("no 431")
	}
	m.WaitFor("client refused", m.Began, harness.Patience)
	c.request(true, pseudoHeaders("GET", "/"))
	if c.flush(); c.status() != "200" {
		t.Error("the next request of the connection fails")
	}
}

// The first requests are abandoned once the backend has them, and the others at once.
func TestEveryWayToAbandonARequestIsPaced(t *testing.T) {
	t.Parallel()
	const atOnce, burst, perSecond = 200, 1000, 100
	for name, way := range map[string]struct {
		hasBody bool
		abandon func(c *frameClient)
	}{
		"reset":               {false, func(c *frameClient) { c.WriteRSTStream(c.stream, http2.ErrCodeCancel) }},
		"window overflow":     {false, func(c *frameClient) { c.WriteWindowUpdate(c.stream, math.MaxInt32) }},
		"body over the limit": {true, func(c *frameClient) { c.WriteData(c.stream, true, make([]byte, 101)) }},
		"invalid trailer":     {true, func(c *frameClient) { c.headers(true, []string{"x-a", "\x7f"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var arrived atomic.Int64
			m := startSite(t, func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow" {
					arrived.Add(1)
					io.Copy(io.Discard, r.Body)
					<-r.Context().Done()
				}
			}, "kz:request.body.max", "100")
			c, began, sent := dialFrames(t, m), time.Now(), int64(0)
			for isSlowed := false; !isSlowed; {
				if isSlowed = strings.Contains(m.Text(m.Began), "client slowed"); sent >= 20*burst {
					t.Fatalf("the client is not slowed after %d requests", sent)
				}
				first := (c.stream + 1) | 1
				for range atOnce {
					c.request(!way.hasBody, pseudoHeaders("POST", "/slow"))
					if way.hasBody {
						c.WriteData(c.stream, false, []byte("a"))
					}
				}
				c.flush()
				sent += atOnce
				harness.Eventually(t, harness.Patience, func() bool { return arrived.Load() >= atOnce }, "no request reaches the backend")
				for i := range uint32(atOnce) {
					c.stream = first + 2*i
					way.abandon(c)
				}
				c.WritePing(false, [8]byte{})
				c.flush()
				if c.await(http2.FramePing, sent/atOnce); way.hasBody { // a waiting request keeps its stream until its handler has rejected the body
					c.await(http2.FrameHeaders, sent)
				}
			}
			if got, most := arrived.Load(), int64(burst+perSecond*(time.Since(began).Seconds()+1)); got > most {
				t.Errorf("%d of %d requests reached the backend in %v, limit %d", got, sent, time.Since(began), most)
			}
			c.request(true, pseudoHeaders("GET", "/"))
			c.flush()
			if status := c.status(); status != "200" {
				t.Errorf("an ordinary request of the connection gets %s", status)
			}
		})
	}
}
