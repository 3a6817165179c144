package httpproxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/upstream"
)

// startFailingPrimary starts a server that answers one request, closes that connection at the next request, and resets
// the second connection at its request. With dies, it stops listening just before, as a killed process does.
func startFailingPrimary(t *testing.T, dies bool) string {
	t.Helper()
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	check(t, err)
	done := make(chan struct{})
	t.Cleanup(func() {
		_ = l.Close()
		<-done
	})
	go func() {
		defer close(done)
		for i := 0; ; i++ {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.SetDeadline(time.Now().Add(20 * time.Second))
			r := bufio.NewReader(c)
			switch head := readHead(r); {
			case i == 0:
				_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
				readHead(r)
			case i == 1:
				if dies {
					_ = l.Close()
				}
				_ = c.(*net.TCPConn).SetLinger(0)
			case head != "":
				t.Errorf("the request was sent a third time:\n%s", head)
			}
			_ = c.Close()
		}
	}()
	return "http://" + l.Addr().String() + "/"
}

func TestResendThatADyingServerResetsDoesNotCount(t *testing.T) {
	for _, tt := range []struct {
		name string
		dies bool
		want outcome // at the standby
	}{
		{"the server is gone", true, outcome{http.StatusOK, 1}},
		{"the server still listens", false, outcome{http.StatusBadGateway, 0}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var received atomic.Int32
			standby := startBackend(t, func(http.ResponseWriter, *http.Request) { received.Add(1) })
			_, addr := serve(t, "", Options{
				Targets:  []Target{target(t, startFailingPrimary(t, tt.dies)), target(t, standby)},
				Upstream: upstream.Options{Policy: upstream.InOrder}, KeepAliveTimeout: time.Minute,
			})
			bodyOf(t, get(t, addr, "/a/"))
			status := send(t, addr, http.MethodDelete, "/a/").StatusCode
			if got := (outcome{status, int(received.Load())}); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}
