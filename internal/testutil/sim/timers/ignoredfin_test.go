//go:build linux

package timers

import (
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// A client sends a burst and closes. Its TCP backend goes on writing for five minutes, while the next client needs the only slot.
func TestTCPBackendThatIgnoresFINLosesOnlyItsSlot(t *testing.T) {
	const messages, request = 300, "sixteen bytes.\r\n"
	for name, read := range map[string]func(net.Conn) error{
		"a ticker": func(c net.Conn) error {
			_, err := io.Copy(io.Discard, c)
			return err
		},
		"a slow worker": func(c net.Conn) error {
			_, err := io.ReadFull(c, make([]byte, len(request)))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				var replies int
				next := make(chan time.Time, 1)
				r.listen("backend", func(l net.Listener) {
					first, err := l.Accept()
					r.must(err)
					go func() {
						defer first.Close()
						for ; replies < messages && read(first) == nil; replies++ {
							time.Sleep(time.Second)
							if _, err := io.WriteString(first, "ok"); err != nil {
								return
							}
						}
					}()
					if second, err := l.Accept(); err == nil {
						next <- time.Now()
						second.Close()
					}
				})
				r.start("gw", service("app", "ws://gw.test:90/", "proxy", "connect", "tcp://backend.test:80", "properties", elements("kz:connect.maximum", "1")))
				s, err := dial("", "ws://gw.test:90/", nil)
				r.must(err)
				for range messages {
					r.must(wsutil.WriteClientBinary(s, []byte(request)))
				}
				r.must(wsutil.WriteClientMessage(s, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, "")))
				s.awaitEnd(time.Now().Add(patience))
				closed := time.Now()
				r.eventually("the next client gets the slot", func() bool {
					if waiter, err := dial("", "ws://gw.test:90/", nil); err == nil {
						time.Sleep(100 * time.Millisecond)
						waiter.Close()
					}
					return len(next) > 0
				})
				if waited := (<-next).Sub(closed); waited < 29*time.Second || waited > 32*time.Second {
					r.errorf("the slot was free after %v, want 30 s", waited)
				}
				time.Sleep(messages * time.Second)
				if replies != messages {
					r.errorf("the backend was cut after %d of %d replies", replies, messages)
				}
			})
		})
	}
}

// A TCP client that loses its access keeps sending, which keeps its own connection open for a while.
func TestBackendLearnsAtOnceThatATCPClientIsRemoved(t *testing.T) {
	app := func(more ...string) string {
		return service("app", "tcp://gw.test:90", "proxy", append([]string{"connect", "ws://backend.test:80/"}, more...)...)
	}
	for name, tt := range map[string]struct {
		remove func(*member)
		want   ws.StatusCode
	}{
		"kick": {func(m *member) { m.mustRun("kick --yes service=app") }, ws.StatusGoingAway},
		"revocation": {func(m *member) {
			m.r.must(m.Reload(document(m.host, app("accept-options", elements("kz:client.deny", "10.0.0.0/8")))))
		}, ws.StatusPolicyViolation},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				var told ws.StatusCode
				r.serve("backend", func(w http.ResponseWriter, req *http.Request) {
					if c, in, _, err := ws.UpgradeHTTP(req, w); err == nil {
						told = (&socket{c, in.Reader}).awaitClientEnd()
					}
				})
				m := r.start("gw", app())
				c, err := net.Dial("tcp", "gw.test:90")
				r.must(err)
				defer c.Close()
				go func() {
					for err := error(nil); err == nil; time.Sleep(100 * time.Millisecond) {
						_, err = io.WriteString(c, "more")
					}
				}()
				time.Sleep(time.Second)
				tt.remove(m)
				if time.Sleep(time.Second); told != tt.want {
					r.errorf("after a second the backend was told %d, want %d", told, tt.want)
				}
			})
		})
	}
}

// awaitClientEnd is awaitEnd for a backend.
func (s *socket) awaitClientEnd() ws.StatusCode {
	defer s.Close()
	for {
		_, _, err := wsutil.ReadClientData(s)
		if closed, ok := errors.AsType[wsutil.ClosedError](err); ok {
			return closed.Code
		}
		if err != nil {
			return ws.StatusAbnormalClosure
		}
	}
}
