//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A byteStream is a handler like that of a proxied TCP stream.
type byteStream struct{ *funcs }

func (byteStream) ReadsToEnd()                       {}
func (byteStream) LingerTime() (time.Duration, bool) { return 0, true }

func TestServerResetsBeforeTheConnectIsPolled(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		greeting string
		isStream bool
		want     string
	}{
		"a stream gets the greeting":  {"421", true, "connected 421"},
		"a stream without a greeting": {"", true, ""},
		"a request may go to another": {"421", false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
			defer server.Close()
			l, closed := start(t, Options{Loops: 1}).Loop(0), make(chan error, 1)
			var got string
			events := funcs{
				connected: func(*Conn) { got += "connected " },
				data:      func(_ *Conn, p []byte) { got += string(p) },
				closed:    func(_ *Conn, err error) { closed <- err },
			}
			onLoop(t, l, func() {
				l.Dial(server.Addr().(*net.TCPAddr).AddrPort(), patience, func(c *Conn) Handler {
					c.Write([]byte("early"))
					if events.c = c; tt.isStream {
						return byteStream{&events}
					}
					return finisher{&events}
				})
				l.connectNewDials()
				peer := testkit.Must(server.AcceptTCP())
				testkit.Must(io.WriteString(peer, tt.greeting))
				if err := errors.Join(peer.SetLinger(0), peer.Close()); err != nil {
					t.Error(err)
				}
				for end := time.Now().Add(patience); sysPeer(int(events.c.fd)).IsValid() && time.Now().Before(end); {
					time.Sleep(time.Millisecond) // The loop must not poll until the reset has arrived.
				}
			})
			if err := receive(t, "Closed", closed); got != tt.want || !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("got %q, then %v; want %q, then a reset", got, err, tt.want)
			}
		})
	}
}
