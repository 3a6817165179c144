//go:build linux

package timers

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

const (
	streamEntrance = "tcp://outer.test:90"
	streamBackend  = "tcp://backend.test:80"
)

// streamRoutes start the gateways between streamEntrance and streamBackend.
var streamRoutes = map[string]func(r *rig) []*member{
	"one proxy": func(r *rig) []*member {
		return []*member{r.start("outer", service("app", streamEntrance, "proxy", "connect", streamBackend))}
	},
	"a WebSocket": func(r *rig) []*member { return r.startPair("inner") },
	"a proxy in the middle": func(r *rig) []*member {
		middle := service("app", "ws://middle.test:90/", "proxy", "connect", "ws://inner.test:90/")
		return append(r.startPair("middle"), r.start("middle", middle))
	},
	"an http.proxy in the middle": func(r *rig) []*member {
		middle := service("app", "http://middle.test:90/", "http.proxy", "connect", "http://inner.test:90/")
		return append(r.startPair("middle"), r.start("middle", middle))
	},
	"a tunnel": func(r *rig) []*member {
		outer := r.start("outer", byReverse("{ip}").outward(streamEntrance, officeLedger))
		return []*member{outer, r.start("inner", byReverse(outer.ip).inward(officeLedger, streamBackend))}
	},
}

// startPair starts an inner gateway, and an outer one that opens its WebSockets to the host next.
func (r *rig) startPair(next string) []*member {
	return []*member{
		r.start("inner", service("app", "ws://inner.test:90/", "proxy", "connect", streamBackend)),
		r.start("outer", service("app", streamEntrance, "proxy", "connect", "ws://"+next+".test:90/")),
	}
}

// acceptOne returns a function that waits for the next connection to streamBackend.
func (r *rig) acceptOne() func() *net.TCPConn {
	accepted := make(chan net.Conn, 1)
	r.listen("backend", func(l net.Listener) {
		c, err := l.Accept()
		r.must(err)
		accepted <- c
	})
	return func() *net.TCPConn { return (<-accepted).(*net.TCPConn) }
}

func (r *rig) dialStream() *net.TCPConn {
	c, err := net.Dial("tcp", strings.TrimPrefix(streamEntrance, "tcp://"))
	r.must(err)
	return c.(*net.TCPConn)
}

// onEachStreamRoute runs test with the client as the end that half-closes, and with the backend.
func onEachStreamRoute(t *testing.T, test func(r *rig, gateways []*member, finished, other *net.TCPConn, isClient bool)) {
	for name, start := range streamRoutes {
		for _, end := range []string{"client", "backend"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				simulate(t, func(r *rig) {
					accept, gateways := r.acceptOne(), start(r)
					client := r.dialStream()
					defer client.Close()
					if end == "client" {
						r.must(client.CloseWrite())
					}
					backend := accept()
					defer backend.Close()
					finished, other := client, backend
					if end == "backend" {
						finished, other = backend, client
						r.must(backend.CloseWrite())
					}
					r.must(other.SetReadDeadline(time.Now().Add(time.Second)))
					if _, err := io.ReadAll(other); err != nil {
						r.fatalf("waiting for the FIN: %v", err)
					}
					test(r, gateways, finished, other, end == "client")
				})
			})
		}
	}
}

func (r *rig) awaitNoSessions(gateways []*member) {
	for _, m := range gateways {
		m.awaitSum(0, "gateway_sessions", `service="app"`)
	}
}

// The pauses outlast every close timeout, and the whole outlasts the ten minutes for which a close can be put off.
func TestStreamGoesOnLongAfterAHalfClose(t *testing.T) {
	const pieces, piece = 8, "a piece\n"
	onEachStreamRoute(t, func(r *rig, gateways []*member, finished, other *net.TCPConn, _ bool) {
		for i := range pieces {
			time.Sleep(95 * time.Second)
			for _, m := range gateways {
				switch i {
				case 1:
					r.must(m.Reload(m.config))
				case 2:
					r.must(m.Upgrade())
				}
			}
			_, err := io.WriteString(other, piece)
			r.must(err)
		}
		r.must(other.Close())
		r.must(finished.SetReadDeadline(time.Now().Add(time.Second)))
		if got, err := io.ReadAll(finished); err != nil || string(got) != strings.Repeat(piece, pieces) {
			r.errorf("read %q, then %v", got, err)
		}
		r.awaitNoSessions(gateways)
	})
}

func TestSilenceAfterAHalfCloseNeverEndsInAFIN(t *testing.T) {
	onEachStreamRoute(t, func(r *rig, _ []*member, finished, _ *net.TCPConn, isClient bool) {
		began := time.Now()
		r.must(finished.SetReadDeadline(began.Add(62 * time.Minute)))
		_, err := io.ReadAll(finished)
		isLeftOpen := isClient && errors.Is(err, os.ErrDeadlineExceeded) // Keepalive probes find a client that has gone.
		if !errors.Is(err, syscall.ECONNRESET) && !isLeftOpen || time.Since(began) < 59*time.Minute {
			r.errorf("after %v, the read ends with %v; want a reset after an hour", time.Since(began), err)
		}
	})
}

// The other end neither closes nor writes, as a connection in a pool does not.
func TestEndThatHasClosedForGoodLeavesNoSession(t *testing.T) {
	onEachStreamRoute(t, func(r *rig, gateways []*member, finished, _ *net.TCPConn, _ bool) {
		r.must(finished.Close())
		time.Sleep(3 * time.Minute)
		r.awaitNoSessions(gateways)
		for _, m := range gateways {
			if n := m.sum("gateway_sessions_incomplete_total"); n > 0 {
				r.errorf("%s counts %d incomplete sessions", m.host.Name, n)
			}
		}
	})
}

func (r *rig) wantReset(name string, c net.Conn) {
	r.must(c.SetReadDeadline(time.Now().Add(patience)))
	if got, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
		r.errorf("the %s reads %d bytes, then %v; want a reset", name, len(got), err)
	}
}

// The backend never reads, so it misses the Close frame. Its client has sent nothing but a FIN.
func TestHalfClosedClientOfABackendThatGoesOnIsReset(t *testing.T) {
	simulate(t, func(r *rig) {
		r.serve("backend", func(w http.ResponseWriter, req *http.Request) {
			c, _, _, err := ws.UpgradeHTTP(req, w)
			r.must(err)
			defer c.Close()
			for wsutil.WriteServerBinary(c, []byte("more")) == nil {
				time.Sleep(time.Second)
			}
		})
		r.start("outer", service("app", streamEntrance, "proxy", "connect", "ws://backend.test:80/"))
		client := r.dialStream()
		defer client.Close()
		r.must(client.CloseWrite())
		r.wantReset("client", client)
	})
}

// The client never reads, so it answers neither a Close frame nor a Ping.
func TestTCPBackendOfAWebSocketThatTimesOutIsReset(t *testing.T) {
	for _, timeout := range []string{"close", "inactivity"} {
		t.Run(timeout, func(t *testing.T) {
			simulate(t, func(r *rig) {
				accept := r.acceptOne()
				r.start("outer", service("app", "ws://outer.test:90/", "proxy", "connect", streamBackend,
					"accept-options", elements("ws.inactivity.timeout", "20 seconds")))
				client, err := dial("", "ws://outer.test:90/", nil)
				r.must(err)
				defer client.Close()
				backend := accept()
				defer backend.Close()
				if timeout == "close" {
					r.must(backend.CloseWrite())
				}
				time.Sleep(2 * time.Second)
				r.must(wsutil.WriteClientBinary(client, []byte("the first half")))
				r.wantReset("backend", backend)
			})
		})
	}
}
