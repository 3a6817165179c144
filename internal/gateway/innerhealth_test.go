package gateway

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// letterServer identifies itself by one letter until it is stopped: in every HTTP response, or again and again over tcp.
func letterServer(t *testing.T, scheme, at, letter string) (stop func()) {
	l := testkit.Must(net.Listen("tcp", at))
	if scheme == "http" {
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, letter) })}
		go func() { _ = server.Serve(l) }()
		stop = func() { _ = server.Close() }
		t.Cleanup(stop)
		return stop
	}
	ctx, cancel := context.WithCancel(t.Context())
	handle(t, l, func(c net.Conn) {
		for err := error(nil); err == nil && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			_, err = io.WriteString(c, letter)
		}
	})
	return func() {
		_ = l.Close()
		cancel()
	}
}

// servedBy returns the letter of the server that one client reaches, or how it fails.
func servedBy(t *testing.T, scheme, at string) string {
	if scheme == "http" {
		r := get(t, at, "/", at)
		defer r.Body.Close()
		if r.StatusCode != http.StatusOK {
			return r.Status
		}
		return body(t, r)
	}
	c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/")
	if err != nil {
		return err.Error()
	}
	defer c.Close(1000, "")
	ctx, cancel := context.WithTimeout(t.Context(), patience/2)
	defer cancel()
	m, err := c.Read(ctx)
	if err != nil {
		return err.Error()
	}
	return string(m.Data[:1])
}

func TestInnerGatewayWithoutHealthyBackendGetsNoClients(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, c := range []struct{ outerType, innerType, scheme, backScheme string }{
		{"proxy", "proxy", "ws", "tcp"},
		{"proxy", "broadcast", "ws", "tcp"},
		{"http.proxy", "http.proxy", "http", "http"},
	} {
		t.Run(c.innerType, func(t *testing.T) {
			t.Parallel()
			const service = "<service><name>s</name><accept>%s</accept><connect>%s</connect><type>%s</type>%s</service>"
			at, name := freeport.At(t, "127.0.0.1"), c.scheme+"://office.internal:8000/"
			option := "<kz:reverse>tcp://" + freeport.At(t, "127.0.0.1") + "</kz:reverse>"
			log := new(testkit.Log)
			outer := startWith(t, log, fmt.Sprintf(service, c.scheme+"://"+at+"/", name, c.outerType,
				"<connect-options>"+option+anyInnerGateway+"<socks.timeout>2 seconds</socks.timeout></connect-options>"))
			backs, stop := map[string]string{}, map[string]func(){}
			for _, letter := range []string{"a", "b"} {
				backs[letter] = freeport.At(t, "127.0.0.1")
				stop[letter] = letterServer(t, c.backScheme, backs[letter], letter)
				start(t, fmt.Sprintf(service, name, c.backScheme+"://"+backs[letter], c.innerType, "<accept-options>"+option+"</accept-options>"))
			}
			view := outer.tunnels.View()
			// A backend that stops without a word is found out by the first client that fails.
			waitForInners := func(up int) {
				t.Helper()
				eventually(t, fmt.Sprint(up, " of 2 inner gateways take clients"), func() bool {
					peers := view.Tunnels()[0].Peers
					others := slices.DeleteFunc(slices.Clone(peers), func(p api.TunnelPeer) bool { return p.State == api.TunnelUp })
					if len(peers)-len(others) > up && c.innerType != "broadcast" {
						servedBy(t, c.scheme, at)
					}
					return len(peers) == 2 && len(others) == 2-up
				})
			}
			waitForInners(2)

			stop["a"]()
			waitForInners(1)
			for i := range 10 {
				if got := servedBy(t, c.scheme, at); got != "b" {
					t.Fatalf("a is stopped, and client %d gets %q", i, got)
				}
			}

			stop["b"]()
			waitForInners(0)
			if got := servedBy(t, c.scheme, at); !strings.Contains(got, "503") && !strings.Contains(got, "1013") {
				t.Errorf("both are stopped, and a client gets %q", got)
			}
			eventually(t, "the log has the cause", func() bool { return strings.Contains(log.String(), "has no backend") })

			letterServer(t, c.backScheme, backs["a"], "a")
			waitForInners(1)
			if got := servedBy(t, c.scheme, at); got != "a" {
				t.Errorf("a is back, and a client gets %q", got)
			}
		})
	}
}

// anyInnerGateway is the connect option with which a tunnel needs no key.
const anyInnerGateway = "<kz:reverse.from>*</kz:reverse.from>"
