//go:build linux

package operations

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// serveAnything echoes WebSocket messages, and responds to other requests with 200.
func serveAnything(c net.Conn) {
	defer c.Close()
	in := bufio.NewReader(c)
	req, err := http.ReadRequest(in)
	if err != nil {
		return
	}
	if req.Header.Get("Upgrade") == "" {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
		return
	}
	fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", harness.AcceptOf(req.Header.Get("Sec-WebSocket-Key")))
	for ws := (&harness.WSConn{Conn: c, In: in}); ; {
		first, payload, err := ws.RawFrame()
		if err != nil {
			return
		}
		ws.Reply(first, payload)
	}
}

// A namedBackend is a member with one service, whose backend has a name.
type namedBackend struct {
	*harness.Rig
	member *harness.Member
	zone   *harness.Zone
	server *harness.Server
}

// startNamedBackend returns when the gateway may look the name up again.
func startNamedBackend(t *testing.T, service func(server string) string) *namedBackend {
	b := &namedBackend{Rig: harness.NewRig(t, 1)}
	b.zone, b.server = b.UseDNS(""), harness.NewServer(t, b.Network+".100", serveAnything)
	b.zone.Set(hostOf("app"), b.Network+".100")
	_, port, _ := net.SplitHostPort(b.server.Addr)
	b.member = b.Run(0, service(hostOf("app")+":"+port))
	<-time.After(time.Second)
	return b
}

func (b *namedBackend) move() {
	b.zone.Set(hostOf("app"), b.Network+".101")
	moveServer(b.server, b.Network+".101")
}

func (b *namedBackend) echo() (*harness.WSConn, error) {
	c, err := harness.Open(harness.Plain, b.member.Addr(), "ws://"+b.member.Addr()+"/")
	if err != nil {
		return nil, err
	}
	b.T.Cleanup(func() { c.Close() })
	return c, c.Echo("hello")
}

func proxyTo(kind, accept, connect, more string) func(string) string {
	return func(server string) string {
		return harness.Svc("app", kind, accept, "/", "<connect>"+connect+"://"+server+"/</connect>", more)
	}
}

// The cached answer has 30 s to live, so only a lookup that the failure causes can serve a client within 15 s.
func TestBackendIsFollowedToANewAddress(t *testing.T) {
	t.Parallel()
	for name, service := range map[string]func(string) string{
		"proxy":      proxyTo("proxy", "ws", "ws", ""),
		"prepared":   proxyTo("proxy", "ws", "ws", harness.Props("connect.strategy", "prepared", "prepared.connection.count", "2")),
		"http.proxy": proxyTo("http.proxy", "http", "http", ""),
		"probed":     proxyTo("http.proxy", "http", "http", harness.Props("kz:connect.probe", "/health")),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startNamedBackend(t, service)
			b.move()
			var err error
			if !harness.Holds(15*time.Second, func() bool { _, err = b.echo(); return err == nil }) {
				t.Fatal(err)
			}
			b.member.WantNoAlarm(t, "back_end_down")
		})
	}
}

func TestHandoverFollowsABackendToANewAddress(t *testing.T) {
	t.Parallel()
	b := startNamedBackend(t, proxyTo("proxy", "ws", "ws", harness.Props("kz:handover", "any-end", "kz:handover.wait", "15s")))
	c, err := b.echo()
	if err != nil {
		t.Fatal(err)
	}
	before := b.zone.Queries(hostOf("app"))
	b.server.Stop()
	harness.Eventually(t, harness.Patience, func() bool { return b.zone.Queries(hostOf("app")) > before }, "the name is not looked up again")
	b.move()
	if err := c.Echo("still here"); err != nil {
		t.Fatal(err)
	}
}

func TestBackendThatIsDownCausesOneLookupASecond(t *testing.T) {
	t.Parallel()
	b := startNamedBackend(t, proxyTo("http.proxy", "http", "http", ""))
	b.server.Stop()
	began, before := time.Now(), b.zone.Queries(hostOf("app"))
	harness.Eventually(t, harness.Patience, func() bool {
		for range 20 {
			b.echo()
		}
		return b.zone.Queries(hostOf("app")) >= before+3
	}, "the name is not looked up again")
	if lookups, seconds := b.zone.Queries(hostOf("app"))-before, int(time.Since(began).Seconds()); lookups > seconds+1 {
		t.Errorf("%d lookups in %d s", lookups, seconds)
	}
}
