package session

import (
	"math/rand/v2"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

func newFakeWorker() (*Worker, *looptest.Loop[Transport]) {
	l := &looptest.Loop[Transport]{Time: time.Unix(1e9, 0)}
	return NewWorker(l, 0, time.Second), l
}

// A listed is a conversation without a connection.
type listed struct {
	Stream
	name int
}

func (*listed) Close(wsproto.Code, string) {}
func (*listed) RemoteAddr() netip.AddrPort { return netip.AddrPort{} }

func addListed(w *Worker, r *Route, name int) *listed {
	c := &listed{name: name}
	w.Add(c, r, Raw)
	w.ComesFrom(c, []byte(strconv.Itoa(name%7)))
	return c
}

func TestConcurrentWalksVisitEachConversationOnce(t *testing.T) {
	w, loop := newFakeWorker()
	route := new(Route)
	rnd := rand.New(rand.NewPCG(1, 2))
	names := 0
	add := func() { names++; addListed(w, route, names) }
	pick := func() *listed { return (*w.sessions.at(rnd.IntN(w.Count()))).(*listed) }
	for range 8 * PerTurn {
		add()
	}
	finished := 0
	walk := func() {
		due := make(map[int]bool)
		for c := range w.All() {
			due[c.(*listed).name] = true
		}
		w.Walk(func(c Session) bool {
			own := c.(*listed)
			if !due[own.name] {
				t.Fatalf("%d was visited twice, or was added after the walk began", own.name)
			}
			delete(due, own.name)
			switch rnd.IntN(8) {
			case 0:
				w.Remove(c)
			case 1:
				w.Remove(pick())
			case 2, 3:
				add()
			case 4:
				w.Replace(own, &listed{name: own.name})
			}
			return true
		}, func() {
			finished++
			for c := range w.All() {
				name := c.(*listed).name
				if due[name] {
					t.Fatalf("%d was not visited", name)
				}
				if got := w.origins.name(c.entry().index); got != strconv.Itoa(name%7) {
					t.Fatalf("%d has origin %q", name, got)
				}
			}
		})
	}
	const walks = 20
	for i := range walks {
		walk()
		if i%3 > 0 {
			loop.Turn()
		}
	}
	for len(loop.Posts) > 0 {
		loop.Turn()
	}
	if finished != walks || len(w.sessions.cursors) > 0 {
		t.Errorf("%d of %d walks finished, %d cursors are open", finished, walks, len(w.sessions.cursors))
	}
}

func TestWalkTakesOneSliceATurnAndSurvivesAPanic(t *testing.T) {
	w, loop := newFakeWorker()
	route := new(Route)
	for i := range 3 * PerTurn {
		addListed(w, route, i)
	}
	visited, done := 0, false
	w.Walk(func(Session) bool {
		if visited++; visited == PerTurn+1 {
			panic("in visit")
		}
		return true
	}, func() { done = true })
	if visited != PerTurn {
		t.Fatalf("%d visited in the first turn", visited)
	}
	func() {
		defer func() { _ = recover() }()
		loop.Turn()
	}()
	loop.Turn()
	if visited != 2*PerTurn+1 || done {
		t.Fatalf("%d visited after three turns, done: %t", visited, done)
	}
	loop.Turn()
	if visited != 3*PerTurn || !done {
		t.Errorf("%d visited in the end, done: %t", visited, done)
	}
}
