//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A carrier records what its conn does, and takes as much as the test gives it room for.
type carrier struct {
	x         *Carried
	room      int
	taken     []byte
	delivered int
	ended     bool
	released  string
}

func (k *carrier) Take(p []byte) (int, bool) {
	n := min(len(p), k.room)
	k.taken, k.room = append(k.taken, p[:n]...), k.room-n
	return n, true
}
func (k *carrier) Delivered(n int)      { k.delivered += n }
func (k *carrier) End()                 { k.ended = true }
func (k *carrier) Addr() netip.AddrPort { return PipeAddr("tunnel") }
func (k *carrier) Lasts() bool          { return true }
func (k *carrier) Release(reset bool) {
	k.released += map[bool]string{false: "closed", true: "reset"}[reset]
}

// turn runs fn on a loop, and waits for the end of that turn.
func turn(t *testing.T, l *Loop, fn func()) {
	t.Helper()
	done := make(chan struct{})
	l.Post(func() {
		fn()
		l.Post(func() { close(done) })
	})
	receive(t, "end of the turn", done)
}

// until waits for something on a loop.
func until(t *testing.T, l *Loop, what string, ok func() bool) {
	t.Helper()
	testkit.Eventually(t, what, func() (is bool) {
		onLoop(t, l, func() { is = ok() })
		return is
	})
}

func carry(t *testing.T, l *Loop, room int, open func(*Conn) Handler) (k *carrier, c *Conn) {
	t.Helper()
	k = &carrier{room: room}
	turn(t, l, func() {
		k.x = l.Carry(k)
		k.x.Accept(k.Addr(), func(opened *Conn) Handler { c = opened; return open(c) })
	})
	return k, c
}

var pausingEcho = &funcs{
	data: func(c *Conn, p []byte) {
		if c.Write(p); c.Congested() {
			c.Pause()
		}
	},
	drained: (*Conn).Resume,
}

// What the carrier does not take pauses the echo, which leaves the rest unread. The end comes behind all of it.
func TestCarriedBackPressure(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l, said := e.Loop(0), pattern(1<<20)
	k, _ := carry(t, l, 1000, pausingEcho.on)
	turn(t, l, func() {
		for p := bytes.Clone(said); len(p) > 0; p = p[16<<10:] {
			k.x.Receive(p[:16<<10])
		}
		k.x.ReceiveEnd()
	})
	turn(t, l, func() {
		if k.delivered > 256<<10 || k.delivered+k.x.Unread() != len(said) || k.released != "" {
			t.Errorf("%d bytes delivered, %d held, %q", k.delivered, k.x.Unread(), k.released)
		}
	})
	until(t, l, "the end", func() bool {
		k.room = 300_000
		k.x.Writable()
		return k.released != ""
	})
	if !bytes.Equal(k.taken, said) || k.delivered != len(said) || k.released != "closed" {
		t.Errorf("%s%d of %d bytes came back, %d delivered, %q", integrity.MarkIf(!bytes.Equal(k.taken, said)), len(k.taken), len(said), k.delivered, k.released)
	}
	if n, conns := e.pending.Load(), e.live.Load()+e.carried.Load(); n != 0 || conns != 0 {
		t.Errorf("%d bytes and %d conns are still counted", n, conns)
	}
}

func TestCarriedEnds(t *testing.T) {
	for name, c := range map[string]struct {
		do       func(*carrier, *Conn)
		released string
		ended    bool
		err      error
	}{
		"abort":      {func(_ *carrier, c *Conn) { c.Abort() }, "reset", false, nil},
		"close fast": {func(_ *carrier, c *Conn) { c.CloseFast() }, "closed", false, nil},
		"close":      {func(_ *carrier, c *Conn) { c.Close() }, "", true, io.ErrNoProgress},
		"half":       {func(_ *carrier, c *Conn) { c.CloseWrite() }, "", true, io.ErrNoProgress},
		"lost":       {func(k *carrier, _ *Conn) { k.x.Fail(syscall.ECONNRESET) }, "reset", false, syscall.ECONNRESET},
		"too much held": {func(k *carrier, c *Conn) {
			c.Pause()
			k.x.Receive(make([]byte, 2<<20))
		}, "reset", false, ErrMaxPending},
	} {
		t.Run(name, func(t *testing.T) {
			l, got := start(t, Options{Loops: 1, MaxPending: 1 << 20, CloseTimeout: time.Hour}).Loop(0), io.ErrNoProgress
			k, conn := carry(t, l, 0, (&funcs{closed: func(_ *Conn, err error) { got = err }}).on)
			turn(t, l, func() { c.do(k, conn) })
			turn(t, l, func() {
				if k.released != c.released || k.ended != c.ended || !errors.Is(got, c.err) {
					t.Errorf("released %q, ended %v, Closed(%v); want %q, %v, %v", k.released, k.ended, got, c.released, c.ended, c.err)
				}
			})
		})
	}
}

// The socket of a tunnel is not to blame for the handler of one of its clients.
func TestCarriedPanicCostsItAlone(t *testing.T) {
	e := start(t, Options{Loops: 1})
	k, _ := carry(t, e.Loop(0), 0, (&funcs{data: func(*Conn, []byte) { panic("client") }}).on)
	tunnel := dial(t, listen(t, e, (&funcs{data: func(c *Conn, p []byte) {
		k.x.Receive(p)
		c.Write(p)
	}}).on).Addr())
	roundTrip(t, tunnel, []byte("first"))
	roundTrip(t, tunnel, []byte("second"))
	until(t, e.Loop(0), "the reset", func() bool { return k.released == "reset" })
}

// A dialled conn sends nothing twice, and its timer waits for the carrier.
func TestCarriedDial(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l, k := e.Loop(0), &carrier{room: 100}
	e.Divert(k.Addr(), func(l *Loop, open func(*Conn) Handler) {
		k.x = l.Carry(k)
		k.x.Dial(open)
	})
	var late atomic.Bool
	turn(t, l, func() {
		l.Dial(k.Addr(), time.Second, func(c *Conn) Handler {
			c.Write([]byte("request"))
			c.SetTimeout(time.Second)
			return (&funcs{timeout: func(*Conn) { late.Store(true) }, connected: func(c *Conn) { c.Write([]byte(", more")) }}).on(c)
		})
	})
	e.Advance(time.Minute)
	turn(t, l, func() {})
	turn(t, l, func() {
		if got := string(k.x.Queued()); got != "request" || late.Load() {
			t.Errorf("queued %q, timed out: %v", got, late.Load())
		}
		k.x.Connect(k, len("req"))
	})
	until(t, l, "the rest", func() bool { return string(k.taken) == "uest, more" })
	e.Advance(time.Minute)
	testkit.Eventually(t, "the timer", late.Load)
}

func TestCarriedLeavesItsLoop(t *testing.T) {
	echo := (&funcs{data: (*Conn).Write}).on
	for name, leave := range map[string]func(*testing.T, *Engine, *Conn){
		"moved": func(_ *testing.T, e *Engine, c *Conn) {
			c.SetHandler(echo(c))
			c.Move(e.Loop(1), nil)
		},
		"bridged": func(t *testing.T, _ *Engine, c *Conn) {
			nc, err := bridge(c)
			if err != nil {
				t.Error(err)
				return
			}
			go func(nc net.Conn) {
				defer nc.Close()
				io.Copy(struct{ io.Writer }{nc}, struct{ io.Reader }{nc})
			}(nc)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{})
			l, said := e.Loop(0), pattern(500_000)
			k, _ := carry(t, l, 1<<20, (&funcs{data: func(c *Conn, p []byte) {
				c.Write(p)
				leave(t, e, c)
			}}).on)
			turn(t, l, func() {
				for p := bytes.Clone(said); len(p) > 0; p = p[10_000:] {
					k.x.Receive(p[:10_000])
				}
				k.x.ReceiveEnd()
			})
			until(t, l, "the end", func() bool { return k.released != "" })
			if !bytes.Equal(k.taken, said) || k.released != "closed" {
				t.Errorf("%s%d of %d bytes came back, %q", integrity.MarkIf(!bytes.Equal(k.taken, said)), len(k.taken), len(said), k.released)
			}
			testkit.Eventually(t, "no conn is left", func() bool { return e.live.Load() == 0 })
		})
	}
}

// The goroutine at a bridge responds and closes its end, while more is written to it.
func TestCarriedAnswerSurvivesWhatIsNotRead(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l := e.Loop(0)
	var nc net.Conn
	k, _ := carry(t, l, 100, (&funcs{data: func(c *Conn, _ []byte) { nc, _ = bridge(c) }}).on)
	turn(t, l, func() { k.x.Receive([]byte("request")) })
	turn(t, l, func() {
		nc.Write([]byte("no"))
		nc.Close()
		k.x.Receive(make([]byte, 2*chunkMax)) // which is sent at once
	})
	until(t, l, "the end", func() bool { return k.ended || k.released != "" })
	turn(t, l, k.x.ReceiveEnd)
	testkit.Eventually(t, "no conn is left", func() bool { return e.live.Load() == 0 })
	if string(k.taken) != "no" || k.released != "closed" {
		t.Errorf("the answer is %q, the conn %q", k.taken, k.released)
	}
}

// What was unread and what was queued goes on. A conn without its carrier is reset, and so is a carrier without its conn.
func TestCarriedGoesOn(t *testing.T) {
	old, said := start(t, Options{Loops: 1}).Loop(0), pattern(400_000)
	k, c := carry(t, old, 0, pausingEcho.on)
	var conn Kept
	var held CarriedSnapshot
	turn(t, old, func() {
		for p := bytes.Clone(said); len(p) > 0; p = p[10_000:] {
			k.x.Receive(p[:10_000])
		}
		k.x.ReceiveEnd()
	})
	turn(t, old, func() { conn, _ = c.Keep(); held = k.x.Snapshot() })
	if len(conn.Pending) == 0 || len(held.Unread) == 0 || !conn.IsCarried() || held.FD != conn.FD {
		t.Fatalf("%d bytes queued, %d unread, fds %d and %d", len(conn.Pending), len(held.Unread), conn.FD, held.FD)
	}

	l, next, alone := start(t, Options{Loops: 1}).Loop(0), &carrier{room: 1 << 20}, new(carrier)
	lost := make(chan error, 1)
	turn(t, l, func() {
		without := conn
		l.Continue(&without, nil, (&funcs{closed: func(_ *Conn, err error) { lost <- err }}).on)
		next.x, alone.x = l.Carry(next), l.Carry(alone)
		next.x.Continue(&held)
		conn.CarriedBy(next.x)
		l.Continue(&conn, nil, pausingEcho.on)
		next.x.Abandon()
		alone.x.Abandon()
	})
	until(t, l, "the end", func() bool { return next.released != "" })
	if !bytes.Equal(next.taken, said) || next.released != "closed" || alone.released != "reset" {
		t.Errorf("%s%d of %d bytes came back, %q; the carrier without a conn is %q", integrity.MarkIf(!bytes.Equal(next.taken, said)), len(next.taken), len(said), next.released, alone.released)
	}
	if err := receive(t, "the end of the conn without a carrier", lost); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("it ends with %v", err)
	}
}

// Conns without a socket count for a limit that is given, and not for that of the files.
func TestCarriedAndTheLimit(t *testing.T) {
	for given, want := range map[int]int64{0: 0, 2: 3} {
		e := start(t, Options{Loops: 1, MaxConns: given})
		for range 3 {
			carry(t, e.Loop(0), 0, new(funcs).on)
		}
		if e.held() != want || e.Full(0) != (given > 0) {
			t.Errorf("MaxConns %d: %d are held, full: %v", given, e.held(), e.Full(0))
		}
	}
}
