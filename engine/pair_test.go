//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net"
	"os"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestEndOfAPairMovesToAnotherLoop(t *testing.T) {
	e := start(t, Options{Loops: 2})
	echoed, servedBy := make(chan string, 1), make(chan int, 1)
	near := &funcs{data: func(c *Conn, p []byte) { echoed <- string(p); c.Close() }}
	far := &funcs{
		data: func(c *Conn, p []byte) { servedBy <- c.Loop().Index(); c.Write(p) },
		eof:  (*Conn).Close,
	}
	onLoop(t, e.Loop(0), func() {
		c, err := e.Loop(0).Pair(func(c *Conn) Handler {
			c.Write([]byte("hello"))
			return near.on(c)
		})
		if err != nil {
			t.Error(err)
			return
		}
		c.SetHandler(far.on(c))
		c.Move(e.Loop(1), nil)
	})
	if got, loop := receive(t, "the echo", echoed), receive(t, "the loop", servedBy); got != "hello" || loop != 1 {
		t.Errorf("loop %d echoed %q, want loop 1 and hello", loop, got)
	}
	testkit.Eventually(t, "both ends are closed", func() bool { return e.live.Load() == 0 })
}

// bridge splices c to a socket pair, as a move does with a carried conn, and returns the other end to the test.
func bridge(c *Conn) (net.Conn, error) {
	ends, err := socketPair()
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(ends[0]), "pair")
	defer f.Close()
	own, socket := newSplice()
	c.SetHandler(own.open(c))
	c.Loop().openSocket(ends[1], socket.open)
	return net.FileConn(f)
}
