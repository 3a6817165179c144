package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The backend of an event stream gets a WebSocket handshake, and the path without the parameters of KAAZING's clients. The
// accepts that such a request would find own the stream.

// stream is a public event stream at /live that forwards its client's request.
func (b *sharedBackend) stream(host, more string) string {
	return serviceXML("stream", "proxy", "sse://"+b.named(host)+"/live", "<connect>ws://"+b.back+"/live</connect>"+more+
		"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>")
}

// hostFallback lets an accept for any host serve the paths that a named host lacks.
const hostFallback = "<kz:gateway><kz:host.fallback>on</kz:host.fallback></kz:gateway>"

// atAdmin is a service of the host admin.test. accept has %s in place of that.
func (b *sharedBackend) atAdmin(accept, more string) string {
	scheme, _, _ := strings.Cut(accept, ":")
	return b.service(fmt.Sprintf(accept, b.named("admin.test")), acceptOptions(fmt.Sprintf("<%s.bind>%s</%[1]s.bind>", scheme, b.at))+more)
}

// streams requires the status of a request for an event stream.
func (b *sharedBackend) streams(want int, host, target string, lines ...string) {
	b.t.Helper()
	r := testkit.Must(http.NewRequestWithContext(b.t.Context(), http.MethodGet, "http://"+b.at+target, nil))
	r.Host, r.Close = host, true
	r.Header.Set("Accept", "text/event-stream")
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Set(name, value)
	}
	response := testkit.Must(http.DefaultTransport.RoundTrip(r))
	if _ = response.Body.Close(); response.StatusCode != want {
		b.t.Errorf("%s%s %q: status %d, want %d", host, target, lines, response.StatusCode, want)
	}
}

func TestEventStreamForAnyHostHidesNoAcceptOfANamedHost(t *testing.T) {
	t.Parallel()
	for name, stream := range map[string]func(b *sharedBackend) string{
		"direct": func(b *sharedBackend) string { return b.stream("0.0.0.0", "") },
		"balanced": func(b *sharedBackend) string {
			public := "sse://" + b.named("0.0.0.0") + "/live"
			return serviceXML("balancer", "balancer", public, "") +
				b.stream("member.test", "<balance>"+public+"</balance>"+acceptOptions("<tcp.bind>"+b.named("0.0.0.0")+"</tcp.bind>"))
		},
	} {
		for _, accept := range []string{"http://%s/live", "ws://%s/live", "ws://%s/"} {
			t.Run(name+" beside "+accept, func(t *testing.T) {
				b := newSharedBackend(t)
				start(t, hostFallback+b.realm("Basic", "")+stream(b)+b.atAdmin(accept, protected))
				b.streams(401, b.named("admin.test"), "/live&x=1")
				b.streams(200, b.named("admin.test"), "/live&x=1", asJoe)
				b.streams(200, b.named("www.test"), "/live&x=1")
			})
		}
	}
}

func TestPublicWebSocketAcceptHidesNoSiteFromAnEventStream(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, hostFallback+trustedProxies+b.realm("Basic", "")+b.stream("0.0.0.0", "")+b.atAdmin("http://%s/live", protected)+b.atAdmin("ws://%s/live", ""))
	b.streams(401, b.named("admin.test"), "/live&x=1")
	b.streams(401, "admin.test:1", "/live")
	b.streams(401, b.named("www.test"), "/live", "X-Forwarded-Host: admin.test")
	b.streams(200, "admin.test:1", "/live", asJoe)
	b.streams(200, b.named("www.test"), "/live")
}
