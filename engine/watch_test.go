//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"testing"

	"golang.org/x/sys/unix"
)

// watchedPair watches one end of a pair of datagram sockets, and returns the function that sends to it.
func watchedPair(t *testing.T, watch func(int, func() bool) (*Watch, error), l *Loop, read func(fd int) bool) (send func()) {
	t.Helper()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	var w *Watch
	onLoop(t, l, func() { w, err = watch(fds[0], func() bool { return read(fds[0]) }) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		onLoop(t, l, w.Stop)
		sysClose(fds[0])
		sysClose(fds[1])
	})
	return func() { sysSend(fds[1], []byte("x")) }
}

// A socket that has a new event and more input after each turn gets no more turns than a task that posts itself.
func TestFloodGetsOneTurnForEachPoll(t *testing.T) {
	const polls = 100
	l := start(t, Options{Loops: 1}).Loop(0)
	turns, polled, done := 0, 0, make(chan struct{})
	var send, count func()
	send = watchedPair(t, l.Watch, l, func(fd int) bool {
		if polled == polls {
			return false
		}
		turns++
		sysRecv(fd, l.buf)
		send()
		return true
	})
	count = func() {
		if polled++; polled == polls {
			close(done)
			return
		}
		l.Post(count)
	}
	onLoop(t, l, func() {
		send()
		l.Post(count)
	})
	if receive(t, "the last poll", done); turns < polls/2 || turns > polls+1 {
		t.Errorf("%d turns in %d polls", turns, polls)
	}
}

func TestWatchOutlastsAPanic(t *testing.T) {
	l := start(t, Options{Loops: 1}).Loop(0)
	turns, done := 0, make(chan struct{})
	watchedPair(t, l.Watch, l, func(int) bool {
		switch turns++; turns {
		case 1:
			panic("before the input is read")
		case 2:
			close(done)
		}
		return false
	})()
	receive(t, "the turn after the panic", done)
}

func TestWatchedPortIsNoConn(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l, ignore := e.Loop(0), func(int) bool { return false }
	watchedPair(t, l.WatchPort, l, ignore)
	watchedPair(t, l.Watch, l, ignore)
	if n := e.live.Load(); n != 1 {
		t.Errorf("%d conns, want 1", n)
	}
}
