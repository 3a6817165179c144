//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// listenAt serves a pipe of its own.
func listenAt(t *testing.T, e *Engine, name string, open func(*Conn) Handler) *Listener {
	t.Helper()
	ln, err := e.Listen(PipeAddr(name), ListenOptions{Open: open, Refusal: []byte("full"), Kind: "pipe"})
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// TestPipe: a conn that dials a pipe finds what listens there, whatever was written before it was connected.
func TestPipe(t *testing.T) {
	e := start(t, Options{})
	from := make(chan string, 1)
	ln := listenAt(t, e, "vhost1", func(c *Conn) Handler {
		from <- PipeName(c.RemoteAddr()) + " " + PipeName(c.LocalAddr())
		return echoWrite.on(c)
	})
	if PipeName(ln.Addr()) != "vhost1" {
		t.Errorf("listens at %s", ln.Addr())
	}
	if _, err := e.Listen(PipeAddr("vhost1"), ListenOptions{Open: echoWrite.on}); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("second listener: %v", err)
	}
	got, closed := make(chan string, 2), make(chan error, 2)
	dial := func(name string) {
		l := e.Loop(1)
		onLoop(t, l, func() {
			l.Dial(PipeAddr(name), patience, func(c *Conn) Handler {
				c.Write([]byte("early "))
				c.Write([]byte("bird"))
				return (&funcs{
					connected: func(*Conn) { got <- "connected" },
					data:      func(c *Conn, p []byte) { got <- string(p); c.Close() },
					closed:    func(_ *Conn, err error) { closed <- err },
				}).on(c)
			})
		})
	}
	dial("vhost1")
	for _, want := range []string{"connected", "early bird"} {
		if s := receive(t, want, got); s != want {
			t.Errorf("got %q, want %q", s, want)
		}
	}
	if s := receive(t, "the address", from); s != "vhost1 vhost1" {
		t.Errorf("accepted from %q", s)
	}
	if err := receive(t, "the end", closed); err != nil {
		t.Errorf("Closed(%v)", err)
	}
	if n := exactStats(e).Ports[1]; n.Addr != ln.Addr() || n.Accepted != 1 || n.BytesIn != 10 {
		t.Errorf("counted %+v", n)
	}
	ln.Close()
	dial("vhost1")
	if err := receive(t, "the refusal", closed); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a pipe at which nobody listens: Closed(%v)", err)
	}
	listenAt(t, e, "vhost1", echoWrite.on) // it is free again
}

// TestPipeSlowReader: who does not read slows down who writes, as over tcp, and loses nothing.
func TestPipeSlowReader(t *testing.T) {
	e := start(t, Options{HighWater: 64 << 10})
	const size = 8 << 20
	reader := make(chan *Conn, 1)
	sum := make(chan int, 1)
	n := 0
	listenAt(t, e, "slow", func(c *Conn) Handler {
		c.Pause()
		reader <- c
		return (&funcs{data: func(_ *Conn, p []byte) { n += len(p) }, eof: func(c *Conn) { c.Close(); sum <- n }}).on(c)
	})
	full, l := make(chan int, 1), e.Loop(0)
	piece := make([]byte, 32<<10)
	left := size
	fill := func(c *Conn) {
		for ; left > 0 && !c.Congested(); left -= len(piece) {
			c.Send(piece)
		}
		if left == 0 {
			c.Close()
		}
	}
	onLoop(t, l, func() {
		l.Dial(PipeAddr("slow"), patience, func(c *Conn) Handler {
			return (&funcs{connected: func(c *Conn) { fill(c); full <- left }, drained: fill}).on(c)
		})
	})
	if left := receive(t, "a full pipe", full); left < size/2 {
		t.Errorf("%d bytes of %d went out, and nobody reads", size-left, size)
	}
	c := receive(t, "the reader", reader)
	onLoop(t, c.Loop(), c.Resume)
	if got := receive(t, "the sum", sum); got != size {
		t.Errorf(integrity.Marker+"read %d bytes, want %d", got, size)
	}
}
