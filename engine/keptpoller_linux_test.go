package engine

import (
	"io"
	"net"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// A loop serves the conns of a kept poller: idle ones, paused ones, and those whose event the old loop has taken without
// reading. Its own listener and conns go on.
func TestLoopContinuesKeptPoller(t *testing.T) {
	from, to := start(t, Options{Loops: 1}), start(t, Options{Loops: 1})
	echo := func(c *Conn) Handler { return &keeping{t: t, s: c} }
	old, own := listen(t, from, echo), listen(t, to, echo)
	clients := []*net.TCPConn{dial(t, old.Addr()), dial(t, old.Addr()), dial(t, old.Addr()), dial(t, own.Addr())}
	for _, c := range clients {
		roundTrip(t, c, []byte("before"))
	}
	var poller *KeptPoller
	var conns []*Kept
	thaw, _ := from.Freeze(func(l *Loop) {
		l.each(func(c *Conn) {
			switch c.RemoteAddr().String() {
			case clients[0].LocalAddr().String():
				c.Pause()
			case clients[2].LocalAddr().String():
				c.Pause()
				l.read(c, false) // as after an event, which takes it out of the poller
			}
		})
		l.CatchUp()
		poller = l.SnapshotPoller()
		l.each(func(c *Conn) {
			k, _ := c.Keep()
			k.Resume()
			conns = append(conns, &k)
			c.unlink(l)
			c.fd, c.handler = noFile, nil
			c.flags |= flagSilent
		})
	})
	defer thaw()
	if poller == nil {
		t.Fatal("the descriptor of the poller is unknown")
	}
	if _, err := io.WriteString(clients[1], "taken"); err != nil {
		t.Fatal(err)
	}
	for events := make([]unix.EpollEvent, 1); !slices.ContainsFunc(conns, func(k *Kept) bool { return k.FD == int(events[0].Fd) }); {
		if n, err := unix.EpollWait(poller.FD, events, int(patience.Milliseconds())); n == 0 && err == nil {
			t.Fatal("no event")
		}
	}
	// The old loop gets an empty poller, as it has to stop within this process.
	kept, _ := unix.Dup(poller.FD)
	empty, _ := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	defer unix.Close(empty)
	if err := unix.EpollCtl(kept, unix.EPOLL_CTL_DEL, from.loop[0].waker.fd, nil); err != nil {
		t.Fatal(err)
	}
	if err := from.loop[0].replacePoller(empty); err != nil {
		t.Fatal(err)
	}
	poller.FD = kept

	l := to.loop[0]
	onLoop(t, l, func() {
		if err := l.ContinuePoller(poller, slices.Values(conns)); err != nil {
			t.Error(err)
		}
		registered := 0
		for _, k := range conns {
			if k.interest != 0 {
				registered++
			}
			l.Continue(k, nil, echo)
		}
		if registered != 2 {
			t.Errorf("%d conns need no registration, want 2", registered)
		}
	})
	wantRead(t, clients[1], []byte("taken"))
	for _, c := range append(clients, dial(t, own.Addr())) {
		roundTrip(t, c, []byte("after"))
		closeAndWait(t, c)
	}
	awaitMode(t, l, parked)
	last := dial(t, own.Addr())
	roundTrip(t, last, []byte("parked"))
	closeAndWait(t, last)
}

// closeAndWait half-closes c and waits for the server to close. A [keeping] that is still open when its engine stops fails the test.
func closeAndWait(t *testing.T, c *net.TCPConn) {
	t.Helper()
	if err := c.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(c); err != nil {
		t.Error(err)
	}
}

func TestMakeInheritable(t *testing.T) {
	e := start(t, Options{Loops: 2})
	ln := listen(t, e, func(c *Conn) Handler { return &keeping{t: t, s: c} })
	for range 3 {
		c := dial(t, ln.Addr())
		roundTrip(t, c, []byte("x"))
		defer closeAndWait(t, c)
	}
	conns, undo := e.MakeInheritable()
	thaw, _ := e.Freeze()
	fds := slices.Collect(conns.FDs())
	thaw()
	count := func(want int) (n int) {
		for _, fd := range fds {
			if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags == want {
				n++
			}
		}
		return n
	}
	open := count(0)
	undo()
	if closed := count(unix.FD_CLOEXEC); open != 3 || closed != 3 {
		t.Errorf("of 3 sockets %d stay open over execve, and after undo %d are closed by it", open, closed)
	}
}
