//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"net"
	"runtime"
	"syscall"
	"testing"
)

// A server that responds and closes with unread input resets the connection. A Finisher gets the response, and then the
// reset rather than a FIN, although a write has met the reset first.
func TestFinisherReadsBehindReset(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux keeps received bytes behind a reset")
	}
	t.Parallel()
	e := start(t, Options{Loops: 1})
	var got []byte
	conns, closed := make(chan *Conn, 1), make(chan error, 1)
	ln := listen(t, e, func(c *Conn) Handler {
		c.Pause()
		conns <- c
		return finisher{(&funcs{
			data:   func(_ *Conn, p []byte) { got = append(got, p...) },
			closed: func(_ *Conn, err error) { closed <- err },
		}).on(c)}
	})
	nc, c := dial(t, ln.Addr()), receive(t, "conn", conns)
	nc.Write([]byte("413"))
	net.Conn(nc).(*net.TCPConn).SetLinger(0)
	nc.Close()
	until(t, e.Loop(0), "a write fails", func() bool {
		c.Send([]byte("body"))
		return c.flags&flagNoWrite != 0
	})
	onLoop(t, e.Loop(0), c.Resume)
	if err := receive(t, "Closed", closed); !errors.Is(err, syscall.ECONNRESET) || string(got) != "413" {
		t.Errorf("read %q, Closed(%v)", got, err)
	}
}
