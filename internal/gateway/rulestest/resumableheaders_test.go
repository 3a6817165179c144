package rulestest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

const forgedFor = "203.0.113.9"

func TestResumableWebSocketsNameTheirClientOnEveryPath(t *testing.T) {
	t.Parallel()
	for _, p := range []path{{name: "plain"}, {name: "tls", tls: true}, {name: "trusted-proxy", proxyProtocol: true}} {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.carrier, p.service = webSocket, httpProxyTo("http", "chat")
			c := newCell(t, p)
			c.service.properties += element("kz:client.grace", "1 min")
			c.start()
			for round := range 2 {
				c.connect(c.subject, func(req *http.Request) {
					req.Header.Set("Kz-Session", "word")
					req.Header.Set("X-Forwarded-For", forgedFor)
					req.Header.Set("Round", fmt.Sprint(round))
				})
				var got http.Header
				await(t, "the backend gets the handshake", func() bool {
					got = c.backend.headerWith("Round", fmt.Sprint(round))
					return got != nil
				})
				chain := strings.Join(got.Values("X-Forwarded-For"), ", ")
				isAppended := strings.HasPrefix(chain, forgedFor+", ") || p.proxyProtocol && chain == forgedFor // which is then the client
				if !isAppended || (got.Get("X-Forwarded-Proto") == "https") != p.tls || got.Get("X-Forwarded-Host") == "" {
					t.Errorf("after %d reloads, the backend gets %v", round, got)
				}
				c.reload()
			}
		})
	}
}

// headerWith returns the first request header that has the field, or nil.
func (b *backend) headerWith(name, value string) http.Header {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range b.headers {
		if h.Get(name) == value {
			return h
		}
	}
	return nil
}

func TestWrittenUseForwardedAppliesToResumableWebSockets(t *testing.T) {
	t.Parallel()
	c := newPoolCell(t, socketModes[1], false)
	c.start()
	const appended, alone = "X-Forwarded-For:[" + forgedFor + ", " + loopback + "]", "X-Forwarded-For:[" + forgedFor + "]"
	for _, tt := range []struct{ property, socket, request string }{
		{"", appended, alone},
		{element("use-forwarded", "ignore"), alone, alone},
		{"", appended, alone},
	} {
		c.reload(c.service(tt.property))
		socket, request := c.socket("/", "X-Forwarded-For: "+forgedFor), c.request("/", "X-Forwarded-For: "+forgedFor)
		if got := socket.response().Header.Get("Seen"); !strings.Contains(got, tt.socket) {
			t.Errorf("with %q, a handshake has %s, want %s", tt.property, got, tt.socket)
		}
		if got := request.response().Header.Get("Seen"); !strings.Contains(got, tt.request) {
			t.Errorf("with %q, a request has %s, want %s", tt.property, got, tt.request)
		}
	}
}
