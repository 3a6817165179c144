package gateway

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
)

// droppingBackends starts n backends that read a request and close. It returns their connects, and counts the requests.
// Health checks are not counted, because they offer no subprotocol.
func droppingBackends(t *testing.T, scheme string, n int) (connects string, requests *atomic.Int64) {
	requests = new(atomic.Int64)
	for range n {
		l, err := net.Listen("tcp", localAddr(t))
		if err != nil {
			t.Fatal(err)
		}
		handle(t, l, func(c net.Conn) {
			if r, err := http.ReadRequest(bufio.NewReader(c)); err == nil && r.Header.Get("Sec-WebSocket-Protocol")+r.Header.Get("X-WebSocket-Protocol") == "chat" {
				requests.Add(1)
			}
		})
		connects += "<connect>" + scheme + "://" + l.Addr().String() + "/</connect>"
	}
	return connects, requests
}

func TestDroppedRequestIsSentTwiceAtMost(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		kind, backend, options string
		isWebSocket            bool
	}{
		"GET":                     {"http.proxy", "http", "", false},
		"upgrade":                 {"http.proxy", "http", "", true},
		"upgrade with grace":      {"http.proxy", "http", "<kz:client.grace>30</kz:client.grace>", true},
		"upgrade with a handover": {"http.proxy", "http", "<kz:handover>resume</kz:handover>", true},
		"proxy":                   {"proxy", "ws", "", true},
		"forwarded handshake":     {"proxy", "ws", "<kz:connect.request>client</kz:connect.request>", true},
		"emulated backend":        {"proxy", "wse", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, scheme := localAddr(t), map[string]string{"http.proxy": "http", "proxy": "ws"}[tt.kind]
			connects, requests := droppingBackends(t, tt.backend, 4)
			refusing := "<connect>" + tt.backend + "://" + localAddr(t) + "/</connect>" // is tried first, and is no send
			start(t, serviceXML("app", tt.kind, scheme+"://"+at+"/", refusing+connects+properties(tt.options)))
			if !tt.isWebSocket {
				if got := get(t, at, "/", at, "X-WebSocket-Protocol: chat").StatusCode; got != http.StatusBadGateway {
					t.Errorf("got status %d, want 502", got)
				}
			} else if c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/", func(o *client.Options) { o.Subprotocols = []string{"chat"} }); err == nil {
				closed(t, c)
			}
			if got := requests.Load(); got != 2 {
				t.Errorf("sent %d times, want 2", got)
			}
		})
	}
}

// The first backend serves one request and then drops all, as one does that is shutting down.
func TestOnlyResendAvoidsTheBackendThatClosedAnIdleConnection(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", localAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int64
	handle(t, l, func(c net.Conn) {
		for r := bufio.NewReader(c); ; {
			if _, err := http.ReadRequest(r); err != nil || requests.Add(1) > 1 {
				return
			}
			io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n")
		}
	})
	at, other := localAddr(t), localAddr(t)
	serve(t, other, http.NotFoundHandler())
	start(t, "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>"+serviceXML("app", "http.proxy", "http://"+at+"/",
		"<connect>http://"+l.Addr().String()+"/</connect><connect>http://"+other+"/</connect>"+
			properties("<kz:connect.policy>round-robin</kz:connect.policy><kz:connect.weights>1,0</kz:connect.weights>")))
	var got []string
	for range 2 {
		got = append(got, get(t, at, "/", at).Status[:3])
	}
	if strings.Join(got, " ") != "204 404" || requests.Load() != 2 {
		t.Errorf("got %v, and the first backend got %d requests", got, requests.Load())
	}
}
