package websocket

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A batch has its full size on any number of loops, whether the clients are spread evenly or sit on the first loops.
func TestBatchesDoNotDependOnTheNumberOfLoops(t *testing.T) {
	const clients, batch = 150, 50
	for name, leave := range map[string]func([]*session.Worker){
		"close":     func(all []*session.Worker) { session.CloseSome(all, batch, wsproto.CodeGoingAway, nil) },
		"send away": func(all []*session.Worker) { session.MoveOrCloseSome(all, batch, wsproto.CodeGoingAway, nil) },
		"move":      func(all []*session.Worker) { session.MoveSome(all, batch) },
		"release":   func(all []*session.Worker) { session.Release(all, clients, batch, new(atomic.Int64)) },
	} {
		for _, size := range []struct{ loops, busy int }{{2, 2}, {64, 64}, {64, 3}, {128, 128}} {
			t.Run(fmt.Sprintf("%s on %d of %d loops", name, size.busy, size.loops), func(t *testing.T) {
				_, loop := sessiontest.NewWorker()
				route, _ := echoRoute()
				var workers []*session.Worker
				for i := range size.loops {
					workers = append(workers, session.NewWorker(loop, i, 0))
				}
				var tapes []*sessiontest.Tape
				for i := range clients {
					tapes = append(tapes, accept(workers[i%size.busy], route, &session.Upgrade{MoveToken: "abc", Arrival: session.Returns}))
				}
				for round := range clients / batch {
					for leave(workers); len(loop.Posts) > 0; {
						loop.Turn()
					}
					if told := countTold(tapes); told != batch {
						t.Fatalf("round %d: %d clients were told to leave, want %d", round+1, told, batch)
					}
				}
			})
		}
	}
}

// countTold returns how many of the connections were written to since the last call.
func countTold(tapes []*sessiontest.Tape) (n int) {
	for _, c := range tapes {
		if len(c.Take()) > 0 {
			n++
		}
	}
	return n
}

func TestLargeBatchIsClosedInSlices(t *testing.T) {
	w, loop := sessiontest.NewWorker()
	route, _ := echoRoute()
	var tapes []*sessiontest.Tape
	for range 4 * session.PerTurn {
		tapes = append(tapes, upgraded(w, route))
	}
	session.MoveOrCloseSome([]*session.Worker{w}, 3*session.PerTurn, wsproto.CodeGoingAway, nil)
	for _, want := range []int{session.PerTurn, session.PerTurn, session.PerTurn, 0} {
		loop.Turn()
		if told := countTold(tapes); told != want {
			t.Fatalf("%d closed in one turn, want %d", told, want)
		}
	}
}
