package httpproxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// A tunnelled is a client as an inner gateway has it.
type tunnelled struct {
	*engine.Conn
	client netip.AddrPort
}

func (c tunnelled) RemoteAddr() netip.AddrPort { return c.client }
func (c tunnelled) LocalAddr() netip.AddrPort  { return engine.PipeAddr("office") }

// asksFrom has a new connection of a client at an address ask for a page, and returns that.
func (r *rig) asksFrom(t *testing.T, client string) string {
	t.Helper()
	accept, port := parse(t, "http://gateway.test:8110/a/"), new(front.Port)
	port.Routes.Store(&front.Routes{Router: only{&front.Route{
		Route: session.Route{Accept: accept.String(), Path: "/a/"}, Handler: r.At(accept, nil), Origins: &origin.Policy{Open: true},
	}}})
	l, err := r.engine().Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: func(c *engine.Conn) engine.Handler {
		return r.worker.Open(tunnelled{c, netip.MustParseAddrPort(client)}, port)
	}})
	check(t, err)
	defer l.Close()
	return bodyOf(t, get(t, l.Addr().String(), "/a/"))
}

// A connection through a tunnel serves further requests only of the address that the inner gateway was told. Where
// there is no room for it, the oldest one ends.
func TestTunnelIsForOneClient(t *testing.T) {
	for reversed, want := range map[bool]string{false: "1 2 3 4 5 6 7 ", true: "1 1 2 2 1 2 1 "} {
		back := target(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
			for n := 1; readHead(r) != ""; n++ {
				fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n%d ", n)
			}
		}))
		back.Reversed = reversed
		r, _ := serve(t, "", Options{Targets: []Target{back}, KeepAliveTimeout: time.Minute, KeepAliveConnections: 2})
		got := ""
		for _, client := range []string{"192.0.2.1:1", "192.0.2.2:1", "192.0.2.1:2", "192.0.2.2:2", "192.0.2.3:1", "192.0.2.3:2", "192.0.2.1:3"} {
			got += r.asksFrom(t, client)
		}
		if got != want {
			t.Errorf("reversed %v: the requests were number %s of their connections, want %s", reversed, got, want)
		}
	}
}

// An inner gateway has no address at which it was reached.
func TestForwardedThroughATunnel(t *testing.T) {
	r, _ := serve(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("Forwarded")+" "+r.Header.Get("X-Forwarded-Server"))
	}), Options{Forwarded: mode.Inject})
	if got, want := r.asksFrom(t, "192.0.2.1:1"), `for=192.0.2.1;by=unknown;proto=http;host="gateway.test:8110" unknown`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
