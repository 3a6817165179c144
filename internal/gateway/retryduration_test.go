package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const holdsClients = "<kz:connect.retry.duration>1 min</kz:connect.retry.duration>"

// stopListening has s refuse connections until the result is called.
func (s *chatServer) stopListening(t *testing.T) (listenAgain func()) {
	_ = s.Listener.Close()
	return func() {
		l := testkit.Must(net.Listen("tcp", s.Listener.Addr().String()))
		t.Cleanup(func() { _ = l.Close() })
		go http.Serve(l, s.Config.Handler) //nolint:errcheck // it ends with the listener
	}
}

func TestWebSocketsAreHeldThroughAReloadUntilTheBackendListens(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name             string
		kind             proxyKind
		property, option string
	}{
		{"proxy", wsProxyKind, "", ""},
		{"forwarded handshake", wsProxyKind, "", "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"},
		{"http.proxy", httpProxyKind, "", ""},
		{"active check", httpProxyKind, probesHealth + "<kz:connect.unhealthy>refuse</kz:connect.unhealthy>", ""},
		{"resumable", httpProxyKind, "<kz:client.grace>10 s</kz:client.grace>", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			at, backend := localAddr(t), newChatServer(t, "one")
			listenAgain := backend.stopListening(t)
			r := startReloading(t, c.kind.xml("app", at, "a", properties(holdsClients, c.property)+c.option, backend))
			reply, _ := chat(t, at, "a")
			r.wantWaiting("app", 1)
			if n := r.gauge(metrics.UpstreamWaiting); n != 1 {
				t.Errorf("the metrics show %v waiting clients", n)
			}
			r.reload(c.kind.xml("app", at, "ab", properties(holdsClients, c.property)+c.option, backend))
			listenAgain()
			wantReply(t, reply, "one  hi")
		})
	}
}

func TestHeldRequestsKeepTheirBodiesAndLeaveWithTheirClients(t *testing.T) {
	t.Parallel()
	var received atomic.Int32
	at, backend := localAddr(t), newChatServerWith(t, "one", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			received.Add(1)
			n, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, n)
		}
	})
	listenAgain := backend.stopListening(t)
	r := startReloading(t, httpProxyKind.xml("app", at, "a", properties(holdsClients), backend))
	leaving := testkit.Must(net.Dial("tcp", at))
	fmt.Fprintf(leaving, "POST /a/ HTTP/1.1\r\nHost: %s\r\nContent-Length: 2\r\n\r\nhi", at)
	r.wantWaiting("app", 1)
	_ = leaving.Close()
	r.wantWaiting("app", 0)

	result := make(chan string, 1)
	go func() {
		resp, err := http.Post("http://"+at+"/a/", "text/plain", strings.NewReader(strings.Repeat("x", 1<<20)))
		if err != nil {
			result <- err.Error()
			return
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		result <- string(text)
	}()
	r.wantWaiting("app", 1)
	listenAgain()
	if wantReply(t, result, "1048576"); received.Load() != 1 {
		t.Errorf("the backend has got %d requests, want 1", received.Load())
	}
}

func TestHeldRequestGets502InTheEnd(t *testing.T) {
	t.Parallel()
	at, backend := localAddr(t), newChatServer(t, "one")
	backend.stopListening(t)
	start(t, httpProxyKind.xml("app", at, "a", properties("<kz:connect.retry.duration>300 ms</kz:connect.retry.duration>"), backend))
	resp := testkit.Must(http.Get("http://" + at + "/a/"))
	if _ = resp.Body.Close(); resp.StatusCode != http.StatusBadGateway {
		t.Errorf("got %s", resp.Status)
	}
}

func TestGRPCCallIsHeldUntilTheBackendListens(t *testing.T) {
	t.Parallel()
	at, addr := localAddr(t), localAddr(t)
	r := startReloading(t, grpcService(at, "grpc://"+addr, properties(holdsClients)))
	result := make(chan string, 1)
	go func() { result <- callGRPC(t, at, strings.NewReader("hi\n")) }()
	r.wantWaiting("api", 1)
	startGRPCBackend(t, "tcp", addr, nil)
	wantReply(t, result, "/shop.Orders/List false hi\n0")
}

func TestProbeIntervalAloneChecksATCPBackendAndItsClientsAreHeld(t *testing.T) {
	t.Parallel()
	at, backend := localAddr(t), newChatServer(t, "one")
	options := properties(holdsClients, "<kz:connect.probe.interval>100 ms</kz:connect.probe.interval>",
		"<kz:connect.probe.timeout>250 ms</kz:connect.probe.timeout><kz:connect.probe.failures>2</kz:connect.probe.failures>")
	r := startReloading(t, fmt.Sprintf("<service><name>app</name><accept>tcp://%s</accept><connect>tcp://%s</connect><type>proxy</type>%s</service>",
		at, backend.Listener.Addr(), options))
	service := r.services.list[0]
	eventually(t, "checks to pass", func() bool { return service.pool().Backends()[0].Summary().Probes[1] > 1 })
	listenAgain := backend.stopListening(t)
	eventually(t, "the checks to find the outage", func() bool { return !service.isHealthy() })
	reply, _ := chat(t, at, "a")
	r.wantWaiting("app", 1)
	listenAgain()
	wantReply(t, reply, "one  hi")
}

func TestProbeStatusDecidesWhatPasses(t *testing.T) {
	t.Parallel()
	at, backend := localAddr(t), newCheckedServer(t, "one")
	options := properties(probesHealth, "<kz:connect.probe.status>300-399 503</kz:connect.probe.status>",
		"<kz:connect.probe.interval>100 ms</kz:connect.probe.interval>")
	g := start(t, httpProxyKind.xml("app", at, "a", options, backend.chatServer))
	eventually(t, "503 to pass", func() bool { return g.services.list[0].pool().Backends()[0].Summary().Probes[1] > 1 })
	backend.healthy.Store(true)
	g.wantTrouble(t, "back_end_down", "/health with 200")
}
