//go:build linux

package compatibility

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// The inner gateway knows only the tunnel's name, and would refuse the origin of any page.
func TestReleaseInsideATunnelAdmitsTheOuterGatewaysPages(t *testing.T) {
	t.Parallel()
	const friend = "https://friend.example"
	seen := make(chan string, 16)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" { // a health check
			return
		}
		seen <- r.RequestURI + " " + r.Header.Get("Cookie")
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Sec-WebSocket-Accept", string(wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key")))))
		w.WriteHeader(http.StatusSwitchingProtocols)
	}))
	t.Cleanup(backend.Close)

	e, dir, at := harness.Elements, harness.TestFolder(t), fmt.Sprint("127.0.0.1:", harness.FreePort())
	tunnel := e("kz:reverse", "ws://"+at+"/tunnel", "kz:reverse.key", harness.ClusterKey(t))
	proxy := func(name, accept, connect, rest string) string {
		return e("service", e("name", name, "accept", accept, "connect", connect, "type", "proxy")+rest)
	}
	var outside, inside string
	for _, request := range []string{"own", "client"} {
		name := "ws://office/" + request
		outside += proxy(request, "ws://"+at+"/"+request, name, e("connect-options", tunnel, "cross-site-constraint", e("allow-origin", friend)))
		inside += proxy(request, name, "ws://"+backend.Listener.Addr().String()+"/", e("accept-options", tunnel, "connect-options", e("kz:connect.request", request)))
	}
	run := func(name, program, services string) {
		file := filepath.Join(dir, name+".xml")
		text := `<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">` + services + "</gateway-config>"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		harness.Start(t, dir, name, nil, program, "run", "--config", file).WaitFor(harness.Started, 0, harness.Patience)
	}
	run("outer", harness.Kzfast(t), outside)
	run("inner", harness.Latest.Program(t), inside)

	for request, want := range map[string]string{"own": "/ ", "client": "/?room=7 session=1"} {
		for _, page := range []string{"http://" + at, friend} {
			c, err := client.Dial(t.Context(), "ws://"+at+"/"+request+"?room=7", client.Options{
				Header: http.Header{"Origin": {page}, "Cookie": {"session=1"}}, HandshakeTimeout: harness.Patience, AnswerTimeout: harness.Patience,
			})
			if err != nil {
				t.Fatalf("a page of %s, with %s inside: %v", page, request, err)
			}
			if got := harness.Await(t, seen); got != want {
				t.Errorf("a page of %s, with %s inside: the backend has got %q, want %q", page, request, got, want)
			}
			_ = c.Close(wsproto.CodeNormal, "") // The backend reads no frames.
		}
	}
}
