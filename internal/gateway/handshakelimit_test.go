package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A handshakePath is a kind of service that passes the handshake of a WebSocket on.
type handshakePath struct{ name, service, scheme, options string }

func forEachHandshakePath(t *testing.T, test func(*testing.T, handshakePath)) {
	for _, p := range []handshakePath{
		{"proxy", "proxy", "ws", "<kz:connect.request>client</kz:connect.request>"},
		{"http.proxy", "http.proxy", "http", ""},
	} {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			test(t, p)
		})
	}
}

func (p handshakePath) start(t *testing.T, properties string, backends ...*gatedBackend) (g *Gateway, at string) {
	at, connects := localAddr(t), ""
	for _, b := range backends {
		connects += "<connect>" + p.scheme + "://" + b.at + "/</connect>"
	}
	return startWith(t, new(testkit.Log), fmt.Sprintf("<service><name>app</name><accept>%s://%s/</accept>%s<type>%s</type><properties>%s</properties>"+
		"<connect-options>%s</connect-options></service>", p.scheme, at, connects, p.service, properties, p.options)), at
}

func appPool(g *Gateway) *upstream.Pool { return g.services.byName["app"].pool() }

// A gatedBackend responds to a request for /login when it gets a token, and never to a message.
type gatedBackend struct {
	at     string
	tokens chan struct{}
	logins atomic.Int64
}

// newGatedBackend responds with status, or to a handshake with 101 if that is 200.
func newGatedBackend(t *testing.T, status int) *gatedBackend {
	b := &gatedBackend{at: localAddr(t), tokens: make(chan struct{})}
	handle(t, testkit.Must(net.Listen("tcp", b.at)), func(c net.Conn) {
		r, err := http.ReadRequest(bufio.NewReader(c))
		if err != nil {
			return
		}
		if r.URL.Path == "/login" { // and no health check
			b.logins.Add(1)
			select {
			case <-b.tokens:
			case <-t.Context().Done():
			}
		}
		key := r.Header.Get("Sec-WebSocket-Key")
		if status != http.StatusOK || key == "" {
			fmt.Fprintf(c, "HTTP/1.1 %d X\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status)
			return
		}
		fmt.Fprintf(c, "HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n", wsproto.AppendAccept(nil, []byte(key)))
		_, _ = io.CopyN(io.Discard, c, int64(len(loginFrame)+1))
	})
	return b
}

const loginFrame = "\x81\x85\x00\x00\x00\x00login"

func (b *gatedBackend) open() *gatedBackend {
	close(b.tokens)
	return b
}

func sendLogin(t *testing.T, at, method, headers string) *net.TCPConn {
	c := testkit.Must(net.Dial("tcp", at)).(*net.TCPConn)
	t.Cleanup(func() { c.Close() })
	_ = c.SetLinger(0)
	_ = c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "%s /login HTTP/1.1\r\nHost: %s\r\n%s\r\n", method, at, headers)
	return c
}

func sendLoginHandshake(t *testing.T, at string) *net.TCPConn {
	return sendLogin(t, at, "GET", "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: "+wsproto.Key([16]byte{})+"\r\n")
}

func wantLoginStatus(t *testing.T, c net.Conn, want int) {
	t.Helper()
	if line, err := bufio.NewReader(c).ReadString('\n'); !strings.HasPrefix(line, fmt.Sprint("HTTP/1.1 ", want)) {
		t.Fatalf("got %q, %v; want %d", line, err, want)
	}
}

func hasBackendAlarm(g *Gateway, name, remedy string) bool {
	return slices.ContainsFunc(g.backends.Troubles(time.Now()), func(t api.Trouble) bool { return t.Name == name && strings.Contains(t.Remedy, remedy) })
}

func TestAbandonedHandshakeKeepsItsPlace(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	forEachHandshakePath(t, func(t *testing.T, p handshakePath) {
		b := newGatedBackend(t, 200)
		g, at := p.start(t, "<kz:connect.handshakes>1</kz:connect.handshakes>", b)
		first := sendLoginHandshake(t, at)
		eventually(t, "the backend has the handshake", func() bool { return b.logins.Load() == 1 })
		first.Close()
		second := sendLoginHandshake(t, at)
		eventually(t, "the alarm names the responses", func() bool { return hasBackendAlarm(g, "back_end_overloaded", "kz:connect.handshakes") })
		if n := b.logins.Load(); n != 1 {
			t.Errorf("the backend has %d unanswered handshakes", n)
		}
		b.open()
		wantLoginStatus(t, second, 101)
		second.Close()
		eventually(t, "no lease is left", func() bool { return appPool(g).Endpoints()[0].Leases() == 0 })
	})
}

func TestRejectedHandshakesRaiseAnAlarm(t *testing.T) {
	t.Parallel()
	forEachHandshakePath(t, func(t *testing.T, p handshakePath) {
		g, at := p.start(t, "", newGatedBackend(t, 503).open(), newGatedBackend(t, 200).open())
		g.backends.Troubles(time.Now()) // the first look only begins to count
		for range 5 {
			wantLoginStatus(t, sendLoginHandshake(t, at), 503)
		}
		if n := appPool(g).Endpoints()[0].Errors(upstream.StatusError); n != 5 {
			t.Errorf("%d errors, want 5", n)
		}
		eventually(t, "the alarm", func() bool { return hasBackendAlarm(g, "back_end_faulty", "") })
	})
}

func TestStatusSendsAClientToAnotherBackend(t *testing.T) {
	t.Parallel()
	forEachHandshakePath(t, func(t *testing.T, p handshakePath) {
		for name, tt := range map[string]struct {
			properties string
			statuses   []int
			want       int
			sends      int64
		}{
			"one fails":      {"", []int{503, 200}, 200, 2},
			"all fail":       {"", []int{503, 502}, 502, 2},
			"another status": {"", []int{504, 200}, 504, 1},
			"the budget":     {"", []int{503, 502, 200}, 502, 2},
			"sticky":         {"<kz:connect.policy>hash</kz:connect.policy>", []int{503, 503}, 503, 1},
		} {
			t.Run(name, func(t *testing.T) {
				var backends []*gatedBackend
				for _, status := range tt.statuses {
					backends = append(backends, newGatedBackend(t, status).open())
				}
				want := func(c net.Conn, status int, sends int64) {
					t.Helper()
					wantLoginStatus(t, c, status)
					var got int64
					for _, b := range backends {
						got += b.logins.Swap(0)
					}
					if got != sends {
						t.Errorf("sent %d times, want %d", got, sends)
					}
				}
				_, at := p.start(t, "<kz:connect.retry.status>502, 503</kz:connect.retry.status>"+tt.properties, backends...)
				if p.service == "http.proxy" {
					want(sendLogin(t, at, "GET", ""), tt.want, tt.sends)
					want(sendLogin(t, at, "POST", ""), tt.statuses[0], 1)
				}
				if tt.want == 200 {
					tt.want = 101
				}
				want(sendLoginHandshake(t, at), tt.want, tt.sends)
			})
		}
	})
}

func TestAlarmCoversALoginInTheFirstMessage(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	forEachHandshakePath(t, func(t *testing.T, p handshakePath) {
		g, at := p.start(t, "", newGatedBackend(t, 200).open())
		for wave := 0; !hasBackendAlarm(g, "back_end_overloaded", "kz:connect.rate"); wave++ {
			if wave == 40 {
				t.Fatal("no alarm")
			}
			for range 30 {
				c := sendLoginHandshake(t, at)
				wantLoginStatus(t, c, 101)
				fmt.Fprint(c, loginFrame)
				time.AfterFunc(time.Second, func() { c.Close() })
			}
			time.Sleep(time.Second) // the clients' timeout
		}
	})
}
