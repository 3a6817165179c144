package websocket

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// BenchmarkAddAndRemoveOnAllLoops shows what the counters that loops share cost a conversation: compare -cpu 1,2.
func BenchmarkAddAndRemoveOnAllLoops(b *testing.B) {
	route, _ := echoRoute()
	b.RunParallel(func(pb *testing.PB) {
		w, _ := sessiontest.NewWorker()
		for c := new(session.Stream); pb.Next(); {
			w.Add(c, route, session.Raw)
			w.Remove(c)
		}
	})
}

// BenchmarkEchoBesideAccepts shows whether messages on one loop suffer from conversations that come and go on another.
func BenchmarkEchoBesideAccepts(b *testing.B) {
	if runtime.GOMAXPROCS(0) < 2 {
		b.Skip("needs two processors")
	}
	for _, name := range []string{"other route", "same route"} {
		b.Run(name, func(b *testing.B) {
			route, _ := echoRoute()
			busy := route
			if name == "other route" {
				busy, _ = echoRoute()
			}
			var stop atomic.Bool
			var other sync.WaitGroup
			defer other.Wait()
			defer stop.Store(true)
			other.Go(func() {
				w, _ := sessiontest.NewWorker()
				for c := new(session.Stream); !stop.Load(); {
					w.Add(c, busy, session.Raw)
					w.Remove(c)
				}
			})
			w, _ := sessiontest.NewWorker()
			c, frame := upgraded(w, route), masked(wsproto.OpBinary, true, make([]byte, 16))
			for b.Loop() {
				c.Out.Reset()
				c.Data(frame)
			}
		})
	}
}

// BenchmarkWalk is the cost of visiting a conversation in slices, without the loop's wake-up for each slice.
func BenchmarkWalk(b *testing.B) {
	const n = 200_000
	w, loop := sessiontest.NewWorker()
	route, _ := echoRoute()
	for range n {
		w.Add(new(session.Stream), route, session.Raw)
	}
	for b.Loop() {
		for w.Walk(func(c session.Session) bool { return !c.IsClosing() }, nil); len(loop.Posts) > 0; {
			loop.Turn()
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/conversation")
}
