//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestMove(t *testing.T) {
	const loops = 3
	e := start(t, Options{Loops: loops})
	type arrival struct{ at, told int }
	arrivals := make(chan arrival, 100)
	fired := make(chan int, 1)
	told := -1
	ln := listen(t, e, func(c *Conn) Handler {
		smallBuffers(c)
		return (&funcs{
			moved: func(c *Conn, l *Loop) { told = l.Index() },
			data: func(c *Conn, p []byte) {
				if bytes.HasPrefix(p, []byte("prefix:")) {
					arrivals <- arrival{c.Loop().Index(), told}
					c.Write(p)
					return
				}
				to := e.Loop((c.Loop().Index() + 1) % loops)
				if bytes.HasPrefix(p, []byte("silent")) {
					c.Move(to, []byte("prefix:silent"))
					return
				}
				c.SetTimeout(patience)
				c.Write([]byte("before,"))
				c.Move(to, append([]byte("prefix:"), p...))
				c.Write([]byte("same turn,"))
			},
			timeout: func(c *Conn) { fired <- c.Loop().Index() },
		}).on(c)
	})
	nc := dial(t, ln.Addr())
	last := -1
	for i := range 2 * loops {
		msg := fmt.Sprintf("message %d", i)
		nc.Write([]byte(msg))
		wantRead(t, nc, []byte("before,same turn,prefix:"+msg))
		a := receive(t, "arrival", arrivals)
		if a.at == last || a.at != a.told {
			t.Errorf("arrived on %d, was told %d, came from %d", a.at, a.told, last)
		}
		last = a.at
	}
	nc.Write([]byte("silent"))
	wantRead(t, nc, []byte("prefix:silent"))
	last = receive(t, "arrival", arrivals).at
	if i := receiveLater(t, e, "timer", fired); i != last {
		t.Errorf("timer fired on loop %d, conn is on %d", i, last)
	}
	s := exactStats(e)
	if s.Conns != 1 || s.ConnsPerLoop[last] != 1 {
		t.Errorf("stats %+v, want the conn on loop %d", s, last)
	}
}

// A queue moves with its conn.
func TestMoveWithQueue(t *testing.T) {
	e := start(t, Options{Loops: 2})
	conn := make(chan *Conn, 1)
	drained := make(chan int, 10)
	ln := listen(t, e, func(c *Conn) Handler {
		smallBuffers(c)
		conn <- c
		return (&funcs{drained: func(c *Conn) { drained <- c.Loop().Index() }}).on(c)
	})
	nc := dial(t, ln.Addr())
	c := receive(t, "conn", conn)
	msg := pattern(8 << 20)
	from := c.Loop()
	to := e.Loop(1 - from.Index())
	onLoop(t, from, func() { c.Send(msg); c.Move(to, nil); c.Write([]byte("end")) })
	wantRead(t, nc, append(msg, "end"...))
	if i := receive(t, "Drained", drained); i != to.Index() {
		t.Errorf("Drained on loop %d, want %d", i, to.Index())
	}
	if n := e.Stats().Pending; n != 0 {
		t.Errorf("%d bytes pending", n)
	}
}

// Conns that are moved while both loops stop end exactly once.
func TestMoveDuringStop(t *testing.T) {
	for range 20 {
		e := start(t, Options{Loops: 2})
		const n = 10
		closed := make(chan error, 10*n)
		ln := listen(t, e, (&funcs{
			data: func(c *Conn, p []byte) {
				c.Move(e.Loop(1-c.Loop().Index()), p)
			},
			closed: func(_ *Conn, err error) { closed <- err },
		}).on)
		for range n {
			nc := dial(t, ln.Addr())
			nc.Write([]byte("round and round"))
		}
		testkit.Eventually(t, "conns", func() bool { return e.Stats().Conns == n })
		stop(t, e)
		if len(closed) != n || e.live.Load() != 0 {
			t.Fatalf("%d Closed for %d conns, %d alive", len(closed), n, e.live.Load())
		}
		for range n {
			if err := <-closed; !errors.Is(err, ErrStopped) {
				t.Fatalf("Closed(%v)", err)
			}
		}
	}
}
