package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A peerLog records the source addresses that backends see.
type peerLog struct {
	mu    sync.Mutex
	peers map[string][]string // by what was asked for
}

func (p *peerLog) add(what, peer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peers[what] = append(p.peers[what], netip.MustParseAddrPort(peer).Addr().String())
}

func (p *peerLog) of(what string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.peers[what])
}

func TestEveryBackendConnectionComesFromTheSourceAddress(t *testing.T) {
	t.Parallel()
	const ip, source = "127.0.0.1", "127.0.9.9"
	freeport.NeedLoopback(t, source)
	seen := &peerLog{peers: make(map[string][]string)}
	web, raw, udp, public := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	serve(t, web, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		what, _, _ := strings.Cut(r.URL.Path[1:], "/")
		seen.add(what, r.RemoteAddr)
		if !strings.HasSuffix(what, "-redirected") && what != "health" {
			http.Redirect(w, r, "http://"+web+"/"+what+"-redirected", http.StatusFound)
		}
	}))
	handle(t, testkit.Must(net.Listen("tcp", raw)), func(c net.Conn) { seen.add("tcp", c.RemoteAddr().String()) })
	packets := testkit.Must(net.ListenPacket("udp", udp))
	t.Cleanup(func() { _ = packets.Close() })
	go func() {
		if _, from, err := packets.ReadFrom(make([]byte, 16)); err == nil {
			seen.add("udp", from.String())
		}
	}()
	service := func(name, scheme, connect, kind, properties string) string {
		return fmt.Sprintf(`<service><name>%s</name><accept>%s://%s/%[1]s</accept><connect>%[4]s</connect><type>%s</type>%s</service>`, name, scheme, public, connect, kind, properties)
	}
	start(t, `<service-defaults><connect-options><kz:connect.source>`+source+`</kz:connect.source><http.maximum.redirects>1</http.maximum.redirects></connect-options></service-defaults>`+
		service("tcp", "ws", "tcp://"+raw, "proxy", "")+
		service("udp", "ws", "udp://"+udp, "proxy", "")+
		service("ws", "ws", "ws://"+web+"/ws", "proxy", "")+
		service("emulated", "ws", "wse://"+web+"/emulated", "proxy", "")+
		service("request", "http", "http://"+web+"/request", "proxy", "")+
		service("feed", "ws", "ws://"+web+"/feed", "broadcast", "")+
		service("page/", "http", "http://"+web+"/page/", "http.proxy", `<properties><kz:connect.probe>/health</kz:connect.probe></properties>`))

	write(t, testkit.Must(dialAs(t, ip, "ws://"+public+"/udp")), "hello")
	for _, path := range []string{"/tcp", "/ws", "/emulated"} {
		_, _ = dialAs(t, ip, "ws://"+public+path) // these backends hang up
	}
	for _, path := range []string{"/request", "/page/"} {
		_ = get(t, public, path, public).Body.Close()
	}
	for _, what := range []string{"tcp", "udp", "ws", "ws-redirected", "emulated", "request", "request-redirected", "feed", "page", "page-redirected", "health"} {
		eventually(t, "a connection for "+what, func() bool { return len(seen.of(what)) > 0 })
		if got := slices.Compact(seen.of(what)); !slices.Equal(got, []string{source}) {
			t.Errorf("%s: connections from %v, want %s", what, got, source)
		}
	}
}

func TestProxyUsesEveryPortAndWarnsBeforeTheLast(t *testing.T) {
	t.Parallel()
	const ports, sources = 20, 2
	testkit.WithPorts(t, 40000, 40000+ports-1, func() {
		handle(t, testkit.Must(net.Listen("tcp", "127.0.0.1:2001")), func(c net.Conn) { _, _ = io.Copy(c, c) })
		var log testkit.Log
		g := startWith(t, &log, `<service><name>p</name><accept>tcp://127.0.0.1:2000</accept><connect>tcp://127.0.0.1:2001</connect><type>proxy</type>
			<connect-options><kz:connect.source>127.0.0.2, 127.0.0.3</kz:connect.source></connect-options></service>`)
		clients := 0
		isServed := func() bool {
			clients++
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 3000 + clients}}
			c := testkit.Must(dialer.Dial("tcp", "127.0.0.1:2000"))
			t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(time.Now().Add(patience))
			_, _ = c.Write([]byte{1})
			_, err := c.Read(make([]byte, 1))
			return err == nil
		}
		fillTo := func(n int) {
			for clients < n {
				if !isServed() {
					t.Fatalf("client %d is not served", clients)
				}
			}
		}
		wantAlarms := func(at time.Time, want ...api.Severity) {
			t.Helper()
			var got []api.Severity
			for _, a := range g.backends.Troubles(at) {
				if got = append(got, a.Severity); a.Name != "ports_scarce" || !strings.Contains(a.Remedy, "kz:connect.source") {
					t.Errorf("with %d clients: alarm %+v", clients, a)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("with %d clients: alarms %v, want %v", clients, got, want)
			}
		}

		fillTo(sources * ports / 4)
		wantAlarms(time.Now())
		fillTo(sources * ports * 8 / 10)
		wantAlarms(time.Now(), api.Warning)
		fillTo(sources * ports)
		for i := range 4 { // failures that are seconds apart would confirm an outage
			if isServed() {
				t.Fatal("a client is served past the last port")
			}
			wantAlarms(time.Now().Add(time.Duration(i)*3*time.Second), api.Critical)
		}
		eventually(t, "the remedy in the log", func() bool { return strings.Contains(log.String(), "add source addresses with kz:connect.source") })
	})
}
