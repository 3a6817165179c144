//go:build linux

package timers

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// openToTCP returns a WebSocket whose TCP backend runs serve.
func (r *rig) openToTCP(serve func(net.Conn)) *socket {
	r.listen("backend", func(l net.Listener) {
		c, err := l.Accept()
		r.must(err)
		defer c.Close()
		serve(c)
	})
	r.start("gw", service("app", "ws://gw.test:90/", "proxy", "connect", "tcp://backend.test:80"))
	s, err := dial("", "ws://gw.test:90/", nil)
	r.must(err)
	return s
}

// closeAndRead sends a Close frame, and reads at a rate up to the answer. It returns the bytes of the messages before that.
func (r *rig) closeAndRead(s *socket, bytesPerSecond int64) (received int64) {
	r.must(wsutil.WriteClientMessage(s, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, "")))
	s.SetDeadline(time.Now().Add(10 * patience))
	for {
		h, err := ws.ReadHeader(s)
		r.must(err)
		f := ws.Frame{Header: h, Payload: make([]byte, h.Length)}
		_, err = io.ReadFull(s, f.Payload)
		r.must(err)
		if f.Header.OpCode == ws.OpClose {
			if code, _ := ws.ParseCloseFrameData(f.Payload); code != ws.StatusNormalClosure {
				r.errorf("the client got the code %d after %d bytes, want 1000", code, received)
			}
			return received
		}
		if f.Header.OpCode.IsData() {
			received += f.Header.Length
		}
		time.Sleep(time.Duration(f.Header.Length * int64(time.Second) / bytesPerSecond))
	}
}

func TestClientThatClosesBehindItsRequestGetsTheReply(t *testing.T) {
	for name, tt := range map[string]struct {
		delay time.Duration
		size  int64
	}{
		"a short reply after some work": {300 * time.Millisecond, 100},
		"a reply that takes 12 s":       {0, 12 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				s := r.openToTCP(func(c net.Conn) {
					io.Copy(io.Discard, c)
					time.Sleep(tt.delay)
					c.Write(make([]byte, tt.size))
				})
				r.must(wsutil.WriteClientBinary(s, []byte("request")))
				if got := r.closeAndRead(s, 1<<20); got != tt.size {
					r.errorf("the client got %d of %d bytes", got, tt.size)
				}
			})
		})
	}
}

func TestBackendThatNeverClosesDoesNotHoldUpItsClient(t *testing.T) {
	for name, tt := range map[string]struct {
		interval, stay, limit time.Duration
	}{
		"silent":                   {time.Hour, time.Second, 10 * time.Millisecond},
		"a feed":                   {100 * time.Millisecond, time.Second, 10 * time.Millisecond},
		"silent, behind a message": {time.Hour, 0, time.Second},
		"a feed, behind a message": {100 * time.Millisecond, 0, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				s := r.openToTCP(func(c net.Conn) {
					for err := error(nil); err == nil; time.Sleep(tt.interval) {
						_, err = io.WriteString(c, "news")
					}
				})
				r.must(wsutil.WriteClientBinary(s, []byte("subscribe")))
				time.Sleep(tt.stay)
				began := time.Now()
				r.closeAndRead(s, 1<<20)
				if took := time.Since(began); took > tt.limit {
					r.errorf("the close took %v, limit %v", took, tt.limit)
				}
			})
		})
	}
}

// The backend stops sending when its input ends, so a FIN would be the last thing that it sees.
func TestFeedIsResetWhenItsClientClosesOnABacklog(t *testing.T) {
	simulate(t, func(r *rig) {
		ended := make(chan error, 1)
		s := r.openToTCP(func(c net.Conn) {
			failed := make(chan error, 1)
			go func() {
				for {
					if _, err := c.Write(make([]byte, 10_000)); err != nil {
						failed <- err
						return
					}
				}
			}()
			_, err := c.Read(make([]byte, 1))
			select {
			case err = <-failed: // Only the first call after a reset reports it.
			case <-time.After(time.Millisecond):
			}
			ended <- err
		})
		time.Sleep(time.Second)
		began := time.Now()
		go r.closeAndRead(s, 100_000)
		if err := <-ended; !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
			r.errorf("the feed ended with %v, want a reset", err)
		}
		if took := time.Since(began); took > 3*time.Second {
			r.errorf("the feed ended after %v, limit 3s", took)
		}
		time.Sleep(5 * patience)
	})
}

func TestTCPBackendSeesHowItsClientWasLost(t *testing.T) {
	for name, want := range map[string]error{"FIN": nil, "reset": syscall.ECONNRESET} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				ended := make(chan error, 1)
				s := r.openToTCP(func(c net.Conn) {
					_, err := io.Copy(c, c)
					ended <- err
				})
				r.must(s.echo())
				if want != nil {
					r.must(s.Conn.(*net.TCPConn).SetLinger(0))
				}
				s.Close()
				if err := <-ended; !errors.Is(err, want) {
					r.errorf("the backend's input ended with %v, want %v", err, want)
				}
			})
		})
	}
}
