//go:build darwin || freebsd || linux

package engine

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A slowPeer is the client of one conn. Its receive buffer is small, so that what it reads shows at once.
type slowPeer struct {
	net.Conn
	t      *testing.T
	e      *Engine
	closed chan error          // what Closed got
	cut    chan netip.AddrPort // what OnSendTimeout got
}

// newSlowPeer connects to a conn with the default timeouts, which calls serve.
func newSlowPeer(t *testing.T, serve func(*Conn)) *slowPeer {
	t.Helper()
	p := &slowPeer{t: t, closed: make(chan error, 1), cut: make(chan netip.AddrPort, 1)}
	p.e = start(t, Options{Loops: 1, OnSendTimeout: func(peer netip.AddrPort) { p.cut <- peer }})
	ln := listen(t, p.e, (&funcs{
		data:   func(c *Conn, _ []byte) { serve(c) },
		closed: func(_ *Conn, err error) { p.closed <- err },
	}).on)
	d := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 4<<10) })
	}}
	var err error
	if p.Conn, err = d.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	_ = p.SetDeadline(time.Now().Add(3 * patience))
	p.say()
	raw, err := p.Conn.(*net.TCPConn).SyscallConn()
	if err == nil { // waits for the first byte of the response, and leaves it there
		err = raw.Read(func(fd uintptr) bool {
			n, _, _ := unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK)
			return n > 0
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	turn(t, p.e.Loop(0), func() {})
	return p
}

func (p *slowPeer) say() {
	p.t.Helper()
	if _, err := p.Write([]byte("x")); err != nil {
		p.t.Fatal(err)
	}
}

// pass turns the engine's clock forward by d, with a sweep every 2 s.
func (p *slowPeer) pass(d time.Duration) {
	for range d / (2 * time.Second) {
		p.e.Advance(2 * time.Second)
		turn(p.t, p.e.Loop(0), func() {})
	}
}

// endings are the ways to send a response and end the connection.
func endings(response []byte) map[string]func(*Conn) {
	return map[string]func(*Conn){
		"Close":     func(c *Conn) { c.Write(response); c.Close() },
		"CloseFast": func(c *Conn) { c.Write(response); c.CloseFast() },
	}
}

// A reader that stalls for a minute after each piece, too small for the kernel to wake the loop, and that talks
// meanwhile, gets every byte.
func TestSlowReaderGetsEverything(t *testing.T) {
	t.Parallel()
	response := pattern(400 << 10)
	for name, serve := range endings(response) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSlowPeer(t, serve)
			for rest := response; len(rest) > 0; rest = rest[20<<10:] {
				p.pass(time.Minute)
				p.say()
				wantRead(t, p, rest[:20<<10])
			}
			if _, err := p.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("the response ends with %v, want EOF", err)
			}
		})
	}
}

func TestReaderThatStopsIsReset(t *testing.T) {
	t.Parallel()
	large, small := pattern(8<<20), pattern(40<<10)
	cases := endings(large)
	cases["open"] = func(c *Conn) { c.Write(large) }
	cases["closing, with the rest in the kernel"] = func(c *Conn) { c.Write(small); c.Close() }
	cases["open, with the rest in the kernel and awaited"] = func(c *Conn) { c.Send(small); c.Sending() }
	for name, serve := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSlowPeer(t, serve)
			if p.pass(sendTimeout - 20*time.Second); len(p.cut) > 0 {
				t.Fatal("cut before the send timeout")
			}
			// The peer's kernel may take a last segment at a window probe, which is progress.
			p.pass(sendTimeout + 10*time.Second)
			if got := receive(t, "report", p.cut); got.String() != p.LocalAddr().String() {
				t.Errorf("reported %v, want %v", got, p.LocalAddr())
			}
			if err := receive(t, "Closed", p.closed); !errors.Is(err, ErrSendTimeout) {
				t.Errorf("Closed(%v), want ErrSendTimeout", err)
			}
			testkit.Eventually(t, "the conn is gone", func() bool { return p.e.held() == 0 })
			if _, err := io.ReadAll(p); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the peer sees %v, want a reset", err)
			}
			if s := exactStats(p.e); s.SendTimeouts != 1 || s.Pending != 0 {
				t.Errorf("%d send timeouts and %d bytes pending, want 1 and 0", s.SendTimeouts, s.Pending)
			}
		})
	}
}

func TestConnThatHasCaughtUpIsNotTracked(t *testing.T) {
	t.Parallel()
	response := pattern(8 << 20)
	p := newSlowPeer(t, func(c *Conn) { c.Write(response) })
	wantRead(t, p, response)
	p.pass(2 * sendTimeout)
	l := p.e.Loop(0)
	onLoop(t, l, func() {
		if l.tracked != nil || len(p.closed) > 0 {
			t.Errorf("%d conns are tracked, %d closed", len(l.tracked), len(p.closed))
		}
	})
}

func TestEarlyResponseReachesClientThatSendsFirst(t *testing.T) {
	t.Parallel()
	for name, serve := range endings([]byte("413")) {
		if name == "CloseFast" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSlowPeer(t, serve)
			if _, err := p.Write(make([]byte, 20<<20)); err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(p); err != nil || string(got) != "413" {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}

// A peer that floods a closing conn holds up nobody on its loop, and is cut after LingerTime.
func TestLingeringIsBounded(t *testing.T) {
	t.Parallel()
	p := newSlowPeer(t, func(c *Conn) { c.Write([]byte("bye")); c.Close() })
	flooded := make(chan error, 1)
	go func() {
		_, err := io.CopyN(p, zeros{}, 64<<30)
		flooded <- err
	}()
	other := dial(t, listen(t, p.e, echoSend.on).Addr())
	for passed := time.Duration(0); len(p.closed) == 0; passed += 2 * time.Second {
		if passed > p.e.opts.LingerTime+4*time.Second {
			t.Fatalf("still lingering after %v", passed)
		}
		read := p.e.Stats().BytesIn
		testkit.Eventually(t, "more of the flood", func() bool { return p.e.Stats().BytesIn > read+1<<20 || len(p.closed) > 0 })
		roundTrip(t, other, []byte("served"))
		p.pass(2 * time.Second)
	}
	if lasted := p.e.elapsed(); lasted < p.e.opts.LingerTime {
		t.Errorf("cut after %v", lasted)
	}
	if err := receive(t, "end of the flood", flooded); err == nil {
		t.Error("all of the flood was taken")
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

// The socket at the end of a chain decides, not the carrier on the way.
func TestCarriedConnHasNoSendTimeout(t *testing.T) {
	t.Parallel()
	p := &slowPeer{t: t, e: start(t, Options{Loops: 1})}
	l := p.e.Loop(0)
	k, c := carry(t, l, 0, new(funcs).on)
	turn(t, l, func() { c.Write([]byte("last")); c.Close() })
	p.pass(3 * sendTimeout)
	turn(t, l, func() { k.room = 4; k.x.Writable() })
	p.pass(2 * sendTimeout)
	onLoop(t, l, func() {
		if string(k.taken) != "last" || k.released != "closed" {
			t.Errorf("took %q, released as %q", k.taken, k.released)
		}
	})
}

type finisher struct{ Handler }

func (finisher) ReadsToEnd() {}

// Writes to a peer that has closed its socket do not cost a Finisher what that peer had sent.
func TestFinisherReadsBehindFailedWrite(t *testing.T) {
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
	nc, c, last := dial(t, ln.Addr()), receive(t, "conn", conns), pattern(10<<10)
	if _, err := nc.Write(last); err != nil {
		t.Fatal(err)
	}
	_ = nc.CloseWrite() // Close sends no FIN while a child that another test has just forked holds the socket
	_ = nc.Close()
	until(t, e.Loop(0), "a write fails", func() bool {
		c.Send([]byte("ping"))
		return c.flags&flagNoWrite != 0
	})
	onLoop(t, e.Loop(0), c.Resume)
	if err := receive(t, "Closed", closed); err != nil || !bytes.Equal(got, last) {
		t.Errorf("%sread %d of %d bytes, Closed(%v)", integrity.MarkRead(err), len(got), len(last), err)
	}
}

func TestStopDoesNotResetClosingConn(t *testing.T) {
	t.Parallel()
	response := pattern(20 << 10)
	p := newSlowPeer(t, func(c *Conn) { c.Write(response); c.Close() })
	stop(t, p.e)
	if got, err := io.ReadAll(p); err != nil || !bytes.Equal(got, response) {
		t.Errorf("%sgot %d of %d bytes, %v", integrity.MarkRead(err), len(got), len(response), err)
	}
}

func TestStopResetsWhatItCuts(t *testing.T) {
	t.Parallel()
	fill := func(c *Conn) {
		for c.Pending() == 0 {
			c.Send(pattern(64 << 10))
		}
	}
	for name, serve := range map[string]func(*Conn){
		"closing with queued output":     func(c *Conn) { fill(c); c.Close() },
		"half-closed with queued output": func(c *Conn) { fill(c); c.CloseWrite() },
		"waiting to reset":               func(c *Conn) { c.Write(pattern(20 << 10)); c.CloseWithReset() },
	} {
		p := newSlowPeer(t, serve)
		stop(t, p.e)
		if n, err := io.Copy(io.Discard, p); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: got %d bytes and %v, want a reset", name, n, err)
		}
	}
}
