//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
)

// onBothPaths runs a test with batches that leave by send(2), and with batches that leave through io_uring.
func onBothPaths(t *testing.T, test func(t *testing.T, e *Engine)) {
	for _, mode := range []SendMode{SendForcedBatch, SendForcedRing} {
		t.Run(string(mode), func(t *testing.T) {
			e := start(t, Options{Sends: mode, KernelBuffer: 32 << 10})
			hasRing := e.loop[0].batch.ring != nil
			test(t, e)
			if n := exactStats(e).RingSends; hasRing != (n > 0) {
				t.Errorf("%d sends through io_uring; the loops have a ring: %v", n, hasRing)
			}
		})
	}
}

// crowdOn connects n clients, whose conns all end up on the first loop.
func crowdOn(t *testing.T, e *Engine, n int, h funcs) (clients []*net.TCPConn, conns []*Conn) {
	t.Helper()
	arrived := make(chan *Conn)
	moved := h.moved
	h.moved = func(c *Conn, l *Loop) {
		if l == e.loop[0] {
			arrived <- c
		} else if moved != nil {
			moved(c, l)
		}
	}
	ln := listen(t, e, func(c *Conn) Handler {
		c.Move(e.loop[0], nil)
		return h.on(c)
	})
	for range n {
		clients, conns = append(clients, dial(t, ln.Addr())), append(conns, receive(t, "conn", arrived))
	}
	return clients, conns
}

// inOnePoll makes the clients' messages arrive in one poll of l.
func inOnePoll(t *testing.T, l *Loop, clients []*net.TCPConn, message func(i int) string) {
	t.Helper()
	onLoop(t, l, func() {
		for i, nc := range clients {
			if _, err := io.WriteString(nc, message(i)); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestBatchWithFullSocketBuffers(t *testing.T) {
	onBothPaths(t, func(t *testing.T, e *Engine) {
		clients, conns := crowdOn(t, e, 12, funcs{})
		const piece, rounds = 1999, 300
		want := pattern(piece * rounds)
		for rest := want; len(rest) > 0; rest = rest[piece:] {
			onLoop(t, e.loop[0], func() {
				for i, c := range conns {
					[]func([]byte){c.Write, c.Send, c.Lend}[i%3](rest[:piece])
				}
			})
			wantRead(t, clients[0], rest[:piece]) // the only client that keeps up
		}
		if s := e.Stats(); s.Pending == 0 {
			t.Fatal("no socket buffer has filled up")
		}
		for _, nc := range clients[1:] {
			wantRead(t, nc, want)
		}
		if s := exactStats(e); s.Pending != 0 || s.BytesOut != int64(len(want)*len(clients)) {
			t.Errorf("got %d bytes pending and %d sent, want 0 and %d", s.Pending, s.BytesOut, len(want)*len(clients))
		}
	})
}

func TestConnsEndInTheMiddleOfABatch(t *testing.T) {
	onBothPaths(t, func(t *testing.T, e *Engine) {
		var conns []*Conn
		bridged := make(chan net.Conn, 1)
		h := funcs{moved: func(c *Conn, _ *Loop) { c.Write([]byte("moved")) }, data: func(c *Conn, p []byte) {
			c.Send(p)
			if string(p) != "last" {
				return
			}
			conns[0].Close()
			conns[1].CloseWrite()
			conns[2].Abort()
			conns[3].Move(e.loop[1], nil)
			conns[4].Send(pattern(3 * maxBatchedCopy))
			nc, err := bridge(conns[5])
			if err != nil {
				t.Error(err)
			}
			bridged <- nc
		}}
		clients, all := crowdOn(t, e, 8, h)
		onLoop(t, e.loop[0], func() { conns = all })
		message := func(i int) string { return []string{"a", "b", "c", "d", "e", "f", "g", "last"}[i] }
		inOnePoll(t, e.loop[0], clients, message)
		defer receive(t, "bridged conn", bridged).Close()

		for i, nc := range clients {
			wantRead(t, nc, []byte(message(i)))
		}
		for i, want := range []error{io.EOF, io.EOF, syscall.ECONNRESET} {
			if _, err := clients[i].Read(make([]byte, 1)); !errors.Is(err, want) {
				t.Errorf("client %d: got %v, want %v", i, err, want)
			}
		}
		wantRead(t, clients[3], []byte("moved"))
		wantRead(t, clients[4], pattern(3*maxBatchedCopy))
	})
}

func TestResetPeerCostsOnlyItsOwnPlaceInABatch(t *testing.T) {
	onBothPaths(t, func(t *testing.T, e *Engine) {
		closed := make(chan error, maxBatch+10)
		clients, conns := crowdOn(t, e, cap(closed), funcs{closed: func(_ *Conn, err error) { closed <- err }})
		const gone = 5
		onLoop(t, e.loop[0], func() {
			conns[gone].Pause() // so that only the send can find out
		})
		_ = clients[gone].SetLinger(0)
		_ = clients[gone].Close()
		onLoop(t, e.loop[0], func() {
			for _, c := range conns {
				c.Lend([]byte("news"))
			}
		})
		for i, nc := range clients {
			if i != gone {
				wantRead(t, nc, []byte("news"))
			}
		}
		if err := receive(t, "end of the reset conn", closed); !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
			t.Errorf("got %v, want a reset", err)
		}
	})
}

// A reload and an upgrade see the loops through posted tasks and Freeze.
func TestTasksAndFreezeFindNoOutputHeldBack(t *testing.T) {
	onBothPaths(t, func(t *testing.T, e *Engine) {
		pending := make(chan int, 20)
		clients, conns := crowdOn(t, e, cap(pending), funcs{data: func(c *Conn, p []byte) {
			c.Write(p)
			c.Loop().Post(func() { pending <- c.Pending() })
		}})
		inOnePoll(t, e.loop[0], clients, func(int) string { return "x" })
		for range clients {
			if n := receive(t, "task", pending); n != 0 {
				t.Errorf("a task found %d bytes held back", n)
			}
		}
		e.loop[0].Post(func() { conns[0].Send([]byte("y")) })
		thaw, _ := e.Freeze()
		defer thaw()
		wantRead(t, clients[0], []byte("xy"))
	})
}

func TestBatchDoesNotWaitForAllOfALongPoll(t *testing.T) {
	onBothPaths(t, func(t *testing.T, e *Engine) {
		var first *Conn
		pending := make(chan int, 2*maxBatch)
		clients, _ := crowdOn(t, e, cap(pending), funcs{data: func(c *Conn, p []byte) {
			if first == nil {
				first = c
				c.Write(p)
			}
			pending <- first.Pending()
		}})
		inOnePoll(t, e.loop[0], clients, func(int) string { return "x" })
		for i := range clients {
			if n := receive(t, "message", pending); n > 0 && i > maxBatch {
				t.Fatalf("the first response is still held back after %d events", i)
			}
		}
	})
}

func TestBatchesFollowTheLoad(t *testing.T) {
	e := start(t, Options{Sends: SendNoRing})
	held := 0
	clients, _ := crowdOn(t, e, 40, funcs{data: func(c *Conn, p []byte) {
		if c.Send(p); c.Pending() > 0 {
			held++
		}
	}})
	heldIn := func(traffic func()) (n int) {
		onLoop(t, e.loop[0], func() { held = 0 })
		traffic()
		onLoop(t, e.loop[0], func() { n = held })
		return n
	}
	calm := func() {
		for range 5 * probeEvery {
			roundTrip(t, clients[0], []byte("x"))
		}
	}
	busy := func() {
		for range 5 {
			inOnePoll(t, e.loop[0], clients, func(int) string { return "x" })
			for _, nc := range clients {
				wantRead(t, nc, []byte("x"))
			}
		}
	}
	if n := heldIn(calm); n != 0 {
		t.Errorf("%d calm messages waited for a batch", n)
	}
	if busy(); heldIn(busy) < 4*len(clients) {
		t.Error("a busy loop does not send in batches")
	}
	if n := heldIn(calm); n > 20 {
		t.Errorf("%d calm messages waited for a batch after the load had ended", n)
	}
}

func TestSendModeFromTheEnvironment(t *testing.T) {
	t.Setenv(sendModeVariable, " No-Ring ")
	if e := start(t, Options{}); e.loop[0].batch.ring != nil {
		t.Error("the loop has a ring")
	}
	t.Setenv(sendModeVariable, "off")
	if _, err := New(Options{}); err == nil || !strings.Contains(err.Error(), `KZFAST_SENDS is "off"`) {
		t.Errorf("got %v, want an error that names the variable", err)
	}
}
