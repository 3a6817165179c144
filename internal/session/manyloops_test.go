package session

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// BenchmarkAddAndRemoveOnAllLoops shows what the counters that loops share cost a conversation: compare -cpu 1,2.
func BenchmarkAddAndRemoveOnAllLoops(b *testing.B) {
	route, _ := echoRoute()
	b.RunParallel(func(pb *testing.PB) {
		w, _ := newTestWorker()
		for c := new(listed); pb.Next(); {
			w.Add(c, route, Raw)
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
				w, _ := newTestWorker()
				for c := new(listed); !stop.Load(); {
					w.Add(c, busy, Raw)
					w.Remove(c)
				}
			})
			w, _ := newTestWorker()
			c, frame := upgraded(w, route), masked(wsproto.OpBinary, true, make([]byte, 16))
			for b.Loop() {
				c.out.Reset()
				c.data(frame)
			}
		})
	}
}

// BenchmarkWalk is the cost of visiting a conversation in slices, without the loop's wake-up for each slice.
func BenchmarkWalk(b *testing.B) {
	const n = 200_000
	w, loop := newTestWorker()
	route, _ := echoRoute()
	for i := range n {
		addListed(w, route, i)
	}
	for b.Loop() {
		for w.Walk(canLeave, nil); len(loop.posts) > 0; {
			loop.turn()
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/conversation")
}
