package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A waitingClient has sent a handshake, to which its backend responds only after release.
type waitingClient struct {
	g       *reloading
	kind    proxyKind
	realm   string
	at      string
	backend string
	conn    net.Conn
	in      *bufio.Reader
	release func()
}

func newWaitingClient(t *testing.T, kind proxyKind, loginLife time.Duration) *waitingClient {
	t.Helper()
	released := make(chan struct{})
	c := &waitingClient{kind: kind, at: localAddr(t), backend: localAddr(t), release: sync.OnceFunc(func() { close(released) })}
	j := &judge{answer: func(*http.Request, http.Header) (int, string) {
		<-released
		return http.StatusSwitchingProtocols, ""
	}}
	serve(t, c.backend, j)
	c.realm = newStage(t).realm("Basic", fmt.Sprintf("<session-timeout>%.0f seconds</session-timeout>", loginLife.Seconds()))
	c.g = startReloading(t, c.config(c.at, ""))
	t.Cleanup(c.release)
	c.conn, c.in = dialRaw(t, c.at)
	fmt.Fprintf(c.conn, "GET /chat/ HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", c.at, strings.Join(with(upgradeHeaders, "Authorization: Basic "+token("joe")), "\r\n"))
	eventually(t, "the backend is asked", func() bool { return j.count() == 1 })
	return c
}

// config returns the realm and the service, with its accept at the given address.
func (c *waitingClient) config(at, acceptOptions string) string {
	options := "<accept-options>" + acceptOptions + "</accept-options>"
	if c.kind == wsProxyKind {
		options += "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"
	}
	return c.realm + fmt.Sprintf("<service><name>chat</name><accept>%[1]s://%s/chat/</accept><connect>%[1]s://%[3]s/</connect><type>%s</type>%s%s</service>",
		c.kind.scheme, at, c.backend, c.kind.name, options, protected)
}

func TestWhatEndsASessionEndsAWaitingHandshake(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		happen func(*testing.T, *waitingClient)
		status int
	}{
		"address denied": {func(_ *testing.T, c *waitingClient) {
			c.g.reload(c.config(c.at, "<kz:client.deny>127.0.0.0/8</kz:client.deny>"))
		}, http.StatusForbidden},
		"service removed": {func(_ *testing.T, c *waitingClient) {
			c.g.reload(echoAt("other", "ws://"+c.at+"/other", ""))
		}, http.StatusServiceUnavailable},
		"port retired": {func(t *testing.T, c *waitingClient) {
			c.g.reload(echoAt("other", "ws://"+localAddr(t)+"/other", ""))
		}, http.StatusServiceUnavailable},
		"drain": {func(t *testing.T, c *waitingClient) {
			if err := c.g.drain.Drain(time.Millisecond, true); err != nil {
				t.Fatal(err)
			}
		}, http.StatusServiceUnavailable},
	} {
		for _, kind := range proxyKinds {
			t.Run(name+" at "+kind.name, func(t *testing.T) {
				t.Parallel()
				c := newWaitingClient(t, kind, time.Hour)
				tt.happen(t, c)
				// The backend stays silent, so only the gateway can end the wait.
				r, err := http.ReadResponse(c.in, nil)
				if name == "drain" && kind == httpProxyKind && errors.Is(err, syscall.ECONNRESET) {
					return // The deadline of a drain cuts any request that an http.proxy has in flight.
				}
				if err != nil || r.StatusCode != tt.status {
					t.Errorf("got %+v, %v; want status %d", r, err, tt.status)
				}
			})
		}
	}
}

func TestLoginExpiresWhileAHandshakeWaits(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			c := newWaitingClient(t, kind, time.Second)
			time.Sleep(time.Second)
			c.release()
			r, err := http.ReadResponse(c.in, nil)
			if err == nil && r.StatusCode == http.StatusForbidden {
				return
			}
			// An http.proxy leaves a request that its backend has to the backend, and closes the WebSocket at once.
			if first, _ := c.in.ReadByte(); err != nil || r.StatusCode != http.StatusSwitchingProtocols || first != 0x88 {
				t.Errorf("got %+v, %v and then %#x; want 403 or a Close frame", r, err, first)
			}
		})
	}
}

// The session begins on a retired route, and the next reload has to find it.
func TestWaitingHandshakeOutlastsAReloadThatAdmitsIt(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			c := newWaitingClient(t, kind, time.Hour)
			c.g.reload(c.config(c.at, "<kz:client.deny>192.0.2.0/24</kz:client.deny>"))
			c.release()
			if r, err := http.ReadResponse(c.in, nil); err != nil || r.StatusCode != http.StatusSwitchingProtocols {
				t.Fatalf("got %+v, %v", r, err)
			}
			_, _ = io.WriteString(c.conn, "\x82\x82\x00\x00\x00\x00hi")
			got := make([]byte, 4)
			if _, err := io.ReadFull(c.in, got); err != nil || string(got) != "\x82\x02hi" {
				t.Fatalf("the echo is %q, %v", got, err)
			}
			c.g.reload(c.config(c.at, "<kz:client.deny>127.0.0.0/8</kz:client.deny>"))
			if _, err := io.ReadFull(c.in, got); err != nil || got[0] != 0x88 || string(got[2:]) != "\x03\xf0" {
				t.Errorf("got %q, %v; want a Close frame with 1008", got, err)
			}
		})
	}
}
