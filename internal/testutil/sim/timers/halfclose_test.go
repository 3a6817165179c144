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
	streamBackend  = "tcp://operator.test:80" // The test's own process holds both ends.
)

// streamRoutes start the gateways between streamEntrance and streamBackend.
var streamRoutes = map[string]func(r *rig) []*member{
	"one proxy": func(r *rig) []*member {
		return []*member{r.start("outer", service("app", streamEntrance, "proxy", "connect", streamBackend))}
	},
	"a WebSocket": func(r *rig) []*member { return []*member{r.startInnerEnd(), r.startOuterEnd("inner")} },
	"a proxy in the middle": func(r *rig) []*member {
		return []*member{r.startInnerEnd(), r.startMiddle("proxy", "ws"), r.startOuterEnd("middle")}
	},
	"an http.proxy in the middle": func(r *rig) []*member {
		return []*member{r.startInnerEnd(), r.startMiddle("http.proxy", "http"), r.startOuterEnd("middle")}
	},
	"a tunnel": func(r *rig) []*member {
		outer := r.start("outer", byReverse("{ip}").outward(streamEntrance, officeLedger))
		return []*member{outer, r.start("inner", byReverse(outer.ip).inward(officeLedger, streamBackend))}
	},
}

func (r *rig) startInnerEnd() *member {
	return r.start("inner", service("app", "ws://inner.test:90/", "proxy", "connect", streamBackend))
}

func (r *rig) startMiddle(kind, scheme string) *member {
	return r.start("middle", service("app", scheme+"://middle.test:90/", kind, "connect", scheme+"://inner.test:90/"))
}

func (r *rig) startOuterEnd(next string) *member {
	return r.start("outer", service("app", streamEntrance, "proxy", "connect", "ws://"+next+".test:90/"))
}

// listenAsBackend listens at streamBackend.
func (r *rig) listenAsBackend() *net.TCPListener {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{Port: 80})
	r.must(err)
	r.must(l.SetDeadline(time.Now().Add(patience)))
	return l
}

// acceptGreeted returns the first connection that brings a byte. Others only check the backend.
func (r *rig) acceptGreeted(l *net.TCPListener) *net.TCPConn {
	for {
		c, err := l.AcceptTCP()
		r.must(err)
		if _, err := c.Read(make([]byte, 1)); err == nil {
			return c
		}
		c.Close()
	}
}

func (r *rig) dialStream() *net.TCPConn {
	c, err := net.Dial("tcp", strings.TrimPrefix(streamEntrance, "tcp://"))
	r.must(err)
	return c.(*net.TCPConn)
}

// A halfClosedStream is a stream on which the FIN of one end has reached the other.
type halfClosedStream struct {
	gateways        []*member
	finished, other *net.TCPConn
	isByClient      bool
}

// onEachStreamRoute runs test with the client as the end that half-closes, and with the backend.
func onEachStreamRoute(t *testing.T, test func(*rig, halfClosedStream)) {
	for route := range streamRoutes {
		for _, end := range []string{"client", "backend"} {
			t.Run(route+"/"+end, func(t *testing.T) {
				simulate(t, func(r *rig) {
					s := r.halfClose(route, end == "client")
					defer s.finished.Close()
					defer s.other.Close()
					test(r, s)
				})
			})
		}
	}
}

func (r *rig) halfClose(route string, isByClient bool) halfClosedStream {
	l := r.listenAsBackend()
	defer l.Close()
	s := halfClosedStream{gateways: streamRoutes[route](r), isByClient: isByClient}
	s.finished = r.dialStream()
	_, err := io.WriteString(s.finished, "!")
	r.must(err)
	if s.other = r.acceptGreeted(l); !isByClient {
		s.finished, s.other = s.other, s.finished
	}
	time.Sleep(time.Second)
	r.must(s.finished.CloseWrite())
	r.must(s.other.SetReadDeadline(time.Now().Add(time.Second)))
	if _, err := io.ReadAll(s.other); err != nil {
		r.fatalf("waiting for the FIN: %v", err)
	}
	return s
}

func (r *rig) awaitNoSessions(gateways []*member) {
	for _, m := range gateways {
		r.eventually(m.host.Name+" has no session", func() bool { return m.sum("gateway_sessions", `proxy"`) <= 0 })
	}
}

// The pauses outlast every close timeout, and the whole outlasts the ten minutes for which a close can be put off.
func TestStreamGoesOnLongAfterAHalfClose(t *testing.T) {
	const pieces, piece = 8, "a piece\n"
	onEachStreamRoute(t, func(r *rig, s halfClosedStream) {
		for i := range pieces {
			time.Sleep(95 * time.Second)
			for _, m := range s.gateways {
				switch i {
				case 1:
					r.must(m.Reload(m.config))
				case 2:
					r.must(m.Upgrade())
				}
			}
			_, err := io.WriteString(s.other, piece)
			r.must(err)
		}
		r.must(s.other.Close())
		r.must(s.finished.SetReadDeadline(time.Now().Add(time.Second)))
		if got, err := io.ReadAll(s.finished); err != nil || string(got) != strings.Repeat(piece, pieces) {
			r.errorf("read %q, then %v", got, err)
		}
		r.awaitNoSessions(s.gateways)
	})
}

func TestSilenceAfterAHalfCloseNeverEndsInAFIN(t *testing.T) {
	onEachStreamRoute(t, func(r *rig, s halfClosedStream) {
		began := time.Now()
		r.must(s.finished.SetReadDeadline(began.Add(62 * time.Minute)))
		_, err := io.ReadAll(s.finished)
		isLeftOpen := s.isByClient && errors.Is(err, os.ErrDeadlineExceeded) // Keepalive probes find a client that has gone.
		if !errors.Is(err, syscall.ECONNRESET) && !isLeftOpen || time.Since(began) < 59*time.Minute {
			r.errorf("after %v, the read ends with %v; want a reset after an hour", time.Since(began), err)
		}
	})
}

// The other end neither closes nor writes, as a connection in a pool does not.
func TestEndThatHasClosedForGoodLeavesNoSession(t *testing.T) {
	onEachStreamRoute(t, func(r *rig, s halfClosedStream) {
		r.must(s.finished.Close())
		time.Sleep(3 * time.Minute)
		r.awaitNoSessions(s.gateways)
		for _, m := range s.gateways {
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
				l := r.listenAsBackend()
				defer l.Close()
				r.start("outer", service("app", "ws://outer.test:90/", "proxy", "connect", streamBackend,
					"accept-options", elements("ws.inactivity.timeout", "20 seconds")))
				client, err := dial("", "ws://outer.test:90/", nil)
				r.must(err)
				defer client.Close()
				backend, err := l.AcceptTCP()
				r.must(err)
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
