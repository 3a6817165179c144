package pacing

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueueIsFIFOUntilItIsLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q WaitQueue[int]
		var got []int
		pop := func(n int) {
			for range n {
				got = append(got, q.Pop())
			}
		}
		q.Push(1)
		oldest := q.Push(2)
		time.Sleep(MaxQueueDelay - time.Millisecond)
		for i := 3; i <= 6; i++ {
			q.Push(i)
		}
		pop(1)
		time.Sleep(time.Millisecond)
		pop(2)
		if !q.Remove(oldest) || q.Remove(oldest) {
			t.Error("Remove does not report that an entry leaves exactly once")
		}
		pop(2)
		if want := []int{1, 6, 5, 3, 4}; !slices.Equal(got, want) || q.Len() != 0 || q.Delay() != 0 {
			t.Errorf("served %v, want %v; %d are left", got, want, q.Len())
		}
	})
}

// A server for 100 clients a second gets 250 a second, and each gives up after 1 s.
func TestSemaphoreKeepsGoodputUnderOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds, capacity, slots = 20, 100, 4
		s := NewSemaphore(slots)
		var inTime atomic.Int64
		var clients sync.WaitGroup
		for range seconds * 250 {
			clients.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if !s.AcquireUnless(ctx.Done(), nil) {
					return
				}
				defer s.Release()
				time.Sleep(slots * time.Second / capacity)
				if ctx.Err() == nil {
					inTime.Add(1)
				}
			})
			time.Sleep(time.Second / 250)
		}
		clients.Wait()
		if waiting := s.waiters.Len(); inTime.Load() < seconds*capacity*95/100 || waiting != 0 || s.free != slots {
			t.Errorf("%d of %d possible clients were served in time; %d wait, %d slots are free", inTime.Load(), seconds*capacity, waiting, s.free)
		}
	})
}
