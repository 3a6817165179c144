//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net"
	"slices"
	"testing"
	"time"
)

// crowd connects n clients to a new engine with one loop, and returns both ends.
func crowd(t *testing.T, n int, h *funcs) (e *Engine, clients []*net.TCPConn, conns []*Conn) {
	t.Helper()
	if soft, _ := fileLimits(); soft < uint64(3*n) {
		t.Skipf("needs %d open files", 3*n)
	}
	e = start(t, Options{Loops: 1})
	opened := make(chan *Conn, 1)
	ln := listen(t, e, func(c *Conn) Handler { opened <- c; return h.on(c) })
	for range n {
		clients = append(clients, dial(t, ln.Addr()))
		conns = append(conns, receive(t, "accept", opened))
	}
	return e, clients, conns
}

// longestTurn runs begin on l, and returns by how much count has grown at most in one turn, once it has reached total.
func longestTurn(t *testing.T, l *Loop, begin func(), total int, count func() int) int {
	t.Helper()
	result := make(chan int, 1)
	last, longest := 0, 0
	var look func()
	look = func() {
		n := count()
		if last, longest = n, max(longest, n-last); n >= total {
			result <- longest
		} else {
			l.Post(look)
		}
	}
	l.Post(func() { begin(); look() })
	return receive(t, "the end of the job", result)
}

func TestTimersOfOneTickFireInSlices(t *testing.T) {
	const n = 40 * perTurn
	e := start(t, Options{Loops: 1})
	l := e.Loop(0)
	var order []int
	longest := longestTurn(t, l, func() {
		for i := range n {
			l.After(time.Minute, func() { order = append(order, i) })
			l.After(time.Hour, func() { t.Error("fired early") })
		}
		e.Advance(time.Minute + time.Second)
	}, n, func() int { return len(order) })
	if longest > perTurn || len(order) != n {
		t.Errorf("%d of %d timers fired, up to %d in one turn", len(order), n, longest)
	}
}

func TestMassDisconnectDoesNotDelayOtherClients(t *testing.T) {
	const n = 5 * perTurn
	closed := 0
	closedBefore, allClosed := make(chan int, 1), make(chan struct{})
	e, clients, _ := crowd(t, n+1, &funcs{
		data: func(*Conn, []byte) { closedBefore <- closed },
		closed: func(*Conn, error) {
			if closed++; closed == n {
				close(allClosed)
			}
		},
	})
	onLoop(t, e.Loop(0), func() { // the loop finds all events at once
		for _, c := range clients[:n] {
			c.Close()
		}
		if _, err := clients[n].Write([]byte("x")); err != nil {
			t.Error(err)
		}
	})
	if got := receive(t, "the message", closedBefore); got > 3*perTurn {
		t.Errorf("the message waited for %d of %d closes", got, n)
	}
	receive(t, "all closes", allClosed)
}

func TestSweepAndWalkTakeSlices(t *testing.T) {
	const n = 3 * perTurn
	closed := 0
	e, _, conns := crowd(t, n, &funcs{closed: func(*Conn, error) { closed++ }})
	l := e.Loop(0)
	visited, done := make(map[*Conn]int), make(chan struct{})
	longest := longestTurn(t, l, func() {
		l.WalkConns(func(c *Conn, _ Handler) { visited[c]++ }, func() { close(done) })
	}, n, func() int { return len(visited) })
	receive(t, "the end of the walk", done)
	if longest > perTurn || slices.ContainsFunc(conns, func(c *Conn) bool { return visited[c] != 1 }) {
		t.Errorf("%d of %d conns visited, up to %d in one turn", len(visited), n, longest)
	}
	onLoop(t, l, func() {
		for _, c := range conns {
			c.Close() // the peers never answer, so a sweep ends them
		}
	})
	longest = longestTurn(t, l, func() { e.Advance(time.Minute) }, n, func() int { return closed })
	if longest > perTurn {
		t.Errorf("a sweep closed %d conns in one turn", longest)
	}
}

func TestLoopListsOnlyItsOwnDescriptors(t *testing.T) {
	var s fdSet
	for _, fd := range []int{700, 0, 63, 64, 5, 127} {
		s.add(fd)
	}
	s.remove(5)
	var got []int
	for fd := s.next(0); fd >= 0; fd = s.next(fd + 1) {
		got = append(got, fd)
	}
	if want := []int{0, 63, 64, 127, 700}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFreezeFinishesSlicedJobs(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l, left := e.Loop(0), 1<<30 // more than the loop gets done in slices
	var job func()
	job = func() {
		if left -= min(left, l.Budget()); left > 0 {
			l.Post(job)
		}
	}
	l.Post(job)
	thaw, ok := e.Freeze(func(*Loop) {
		if left > 0 {
			t.Errorf("%d items are left at the snapshot", left)
		}
	})
	if !ok {
		t.Fatal("the engine has stopped")
	}
	thaw()
}
