package gateway

import (
	"net"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

// startHandoverSite returns the address and the pool of an http.proxy with a handover.
func startHandoverSite(t *testing.T, back, properties string) (string, *upstream.Pool) {
	at := localAddr(t)
	g := start(t, "<service><name>app</name><accept>http://"+at+"/</accept><connect>http://"+back+"/</connect><type>http.proxy</type>"+
		"<properties><kz:handover>any-end</kz:handover>"+properties+"</properties></service>")
	return at, g.services.list[0].pool()
}

// serveWithoutRoot runs a WebSocket server that drops a request for /. crash closes its port and its first WebSocket.
func serveWithoutRoot(t *testing.T, at string) (crash func()) {
	webSockets := make(chan net.Conn, 8)
	server := &http.Server{
		Handler: &judge{answer: func(r *http.Request, _ http.Header) (int, string) {
			if r.URL.Path == "/" {
				panic(http.ErrAbortHandler)
			}
			return http.StatusSwitchingProtocols, ""
		}},
		ConnState: func(c net.Conn, state http.ConnState) {
			if state == http.StateHijacked {
				webSockets <- c
			}
		},
	}
	go server.Serve(testkit.Must(net.Listen("tcp", at)))
	t.Cleanup(func() { server.Close() })
	return func() {
		server.Close()
		(<-webSockets).Close()
	}
}

func TestHandoverFindsARestartedBackendThatDropsProbes(t *testing.T) {
	t.Parallel()
	back := localAddr(t)
	crash := serveWithoutRoot(t, back)
	at, pool := startHandoverSite(t, back, "")
	established := mustEcho(t, "127.0.0.1", "ws://"+at+"/chat")
	crash()
	eventually(t, "the backend to be down", func() bool { return !pool.Healthy() })

	serveWithoutRoot(t, back)
	mustEcho(t, "127.0.0.1", "ws://"+at+"/chat")
	echoes(t, established, "again")
}

// A backend that fails its health check may be warming up after a restart.
func TestNewWebSocketWithHandoverWaitsForAnActiveCheck(t *testing.T) {
	t.Parallel()
	back := localAddr(t)
	serve(t, back, &judge{answer: func(r *http.Request, _ http.Header) (int, string) {
		if r.URL.Path == "/health" {
			return http.StatusInternalServerError, ""
		}
		return http.StatusSwitchingProtocols, ""
	}})
	at, pool := startHandoverSite(t, back, "<kz:connect.probe>/health</kz:connect.probe><kz:handover.wait>100 ms</kz:handover.wait>")
	eventually(t, "the backend to be down", func() bool { return !pool.Healthy() })
	if r := get(t, at, "/chat", at, upgradeHeaders...); r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("%s, want 503", r.Status)
	}
}
