//go:build linux

package compatibility

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// A poolBackend replies to every request and message with its name.
type poolBackend struct {
	addr           string
	isSick, stalls atomic.Bool // its health checks fail, or get no response
}

func newPoolBackend(t *testing.T, name string) *poolBackend {
	b := new(poolBackend)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Name", name)
		switch {
		case r.URL.Path == "/health" && b.stalls.Load():
			<-t.Context().Done()
		case r.URL.Path == "/health" && b.isSick.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Header.Get("Upgrade") != "":
			conn, rw, err := http.NewResponseController(w).Hijack()
			if err != nil {
				return
			}
			defer conn.Close()
			fmt.Fprintf(conn, "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", harness.AcceptOf(r.Header.Get("Sec-WebSocket-Key")))
			ws := &harness.WSConn{Conn: conn, In: rw.Reader}
			for first, _, err := ws.RawFrame(); err == nil && first != 0x88; first, _, err = ws.RawFrame() {
				ws.Reply(first, []byte(name))
			}
		}
	}))
	t.Cleanup(s.Close)
	b.addr = s.Listener.Addr().String()
	return b
}

// Release 1.3.0 has a second pool for the WebSockets of an http.proxy. Clients, health and drains pass from its two
// pools to our one, and back.
func TestReleasesUpgradeKeepsTheSharedPool(t *testing.T) {
	t.Parallel()
	for option, value := range map[string]string{"kz:client.grace": "5 minutes", "kz:handover": "restart"} {
		t.Run(strings.TrimPrefix(option, "kz:"), func(t *testing.T) {
			t.Parallel()
			keepsSharedPool(t, harness.Props(option, value, "kz:connect.probe", "/health"))
		})
	}
}

func keepsSharedPool(t *testing.T, properties string) {
	old, now, r := harness.Release130.Program(t), harness.Kzfast(t), harness.NewRig(t, 1)
	m, connects, backends := r.Members[0], "", make(map[string]*poolBackend)
	for _, name := range []string{"ws-drained", "http-drained", "sick", "good"} { // a client gets the first that is available
		backends[name] = newPoolBackend(t, name)
		connects += harness.Elements("connect", "http://"+backends[name].addr+"/")
	}
	sick, drained := backends["sick"], backends["ws-drained"].addr
	sick.isSick.Store(true)
	m.Install(old)
	r.Run(0, harness.Svc("app", "http.proxy", "http", "/", connects, properties))
	dial := func() *client.Conn {
		conn, err := client.Dial(r.Ctx, "ws://"+m.Addr()+"/", client.Options{AnswerTimeout: harness.Patience, HandshakeTimeout: harness.Patience})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close(wsproto.CodeNormal, "") })
		return conn
	}
	conns := map[*client.Conn]string{dial(): "ws-drained"}
	m.WantSum(0, 0, "gateway_upstream_up", sick.addr)
	sick.stalls.Store(true) // from now on, only the snapshot tells a new process
	m.Operate(old, "drain", "--backend", "ws://"+drained+"/")
	m.Operate(old, "drain", "--backend", "http://"+backends["http-drained"].addr+"/")

	for _, way := range []struct{ from, to string }{{old, now}, {now, old}, {old, now}} {
		m.Upgrade(way.from, way.to)
		conns[dial()] = "good"
		for conn, name := range conns {
			wantReply(t, conn, name)
		}
		res, err := http.Get("http://" + m.Addr() + "/")
		if err != nil {
			t.Fatal(err)
		}
		if res.Body.Close(); res.Header.Get("Name") != "good" {
			t.Errorf("a request got %s from %q", res.Status, res.Header.Get("Name"))
		}
		m.WantSum(1, 1, "gateway_upstream_connections", "app-websockets", "ws://"+drained)
	}
	m.Operate(now, "drain", "--backend", "http://"+drained+"/", "--deadline", "10ms", "--wait")
	m.WantSum(0, 0, "gateway_upstream_connections", drained)
}

func wantReply(t *testing.T, conn *client.Conn, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	if err := conn.Write(ctx, client.Text("who")); err != nil {
		t.Fatal(err)
	}
	if m, err := conn.Read(ctx); string(m.Data) != want {
		t.Fatalf("got %q, %v; want %q", m.Data, err, want)
	}
}
