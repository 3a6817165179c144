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

// tickMessages is a WebSocket backend that sends ten messages a second, and never reads.
func tickMessages(w http.ResponseWriter, req *http.Request) {
	c, _, _, err := ws.UpgradeHTTP(req, w)
	if err != nil {
		return
	}
	defer c.Close()
	for wsutil.WriteServerBinary(c, make([]byte, 4000)) == nil {
		time.Sleep(100 * time.Millisecond)
	}
}

func TestShutdownDoesNotWaitForAVanishedClient(t *testing.T) {
	const limit = 6500 * time.Millisecond // A mute client takes the close timeout of 5 s.
	for name, tt := range map[string]struct {
		service string
		backend http.HandlerFunc
		isFeed  bool
	}{
		"echo":                   {service("ws", "ws://gw.test/", "echo"), echoMessages, false},
		"proxy":                  {service("ws", "ws://gw.test/", "proxy", "connect", "ws://chat.test/"), echoMessages, false},
		"http.proxy":             {service("ws", "http://gw.test/", "http.proxy", "connect", "http://chat.test/"), echoMessages, false},
		"proxy with a feed":      {service("ws", "ws://gw.test/", "proxy", "connect", "ws://chat.test/"), tickMessages, true},
		"http.proxy with a feed": {service("ws", "http://gw.test/", "http.proxy", "connect", "http://chat.test/"), tickMessages, true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				r.serve("chat", tt.backend)
				m := r.start("gw", tt.service)
				r.Host("phone").Start("phone", nil).Do(func() {
					s, err := dial("", "ws://gw.test/", nil)
					if r.must(err); !tt.isFeed {
						r.must(s.echo())
					}
					go s.awaitEnd(time.Time{})
				})
				time.Sleep(time.Second)
				r.block(nil, r.Host("phone"))
				time.Sleep(time.Second)
				began := time.Now()
				if m.Terminate(); time.Since(began) > limit {
					r.errorf("the shutdown took %v, want at most %v", time.Since(began), limit)
				}
			})
		})
	}
}

// A download survives a shutdown if its client stops reading for long, or loses its network for a while.
func TestShutdownWaitsForAClientThatIsOnlySlow(t *testing.T) {
	const size = 32 << 20
	for name, disturb := range map[string]func(*rig){
		"a stalled reader": func(*rig) { time.Sleep(20 * time.Second) },
		"a long outage": func(r *rig) {
			unblock := r.block(nil, r.Host("phone"))
			time.Sleep(12 * time.Second)
			unblock()
		},
		"short outages": func(r *rig) {
			for range 3 {
				unblock := r.block(nil, r.Host("phone"))
				time.Sleep(2 * time.Second)
				unblock()
				time.Sleep(3 * time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				r.listen("operator", func(l net.Listener) {
					for c, err := l.Accept(); err == nil; c, err = l.Accept() {
						_, err := c.Write(make([]byte, size))
						r.must(errors.Join(err, c.Close()))
					}
				})
				m := streamRoutes["one proxy"](r)[0]
				phone := r.Host("phone").Start("phone", nil)
				var c net.Conn
				phone.Do(func() { c = r.dialEntrance() })
				time.Sleep(time.Second)
				stopped := make(chan struct{})
				go func() { m.Terminate(); close(stopped) }()
				disturb(r)
				phone.Do(func() {
					defer c.Close()
					if n, err := io.Copy(io.Discard, c); n != size || err != nil {
						r.errorf("the client reads %d of %d bytes, then %v", n, size, err)
					}
				})
				<-stopped
			})
		})
	}
}
