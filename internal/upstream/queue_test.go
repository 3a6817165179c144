package upstream

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

type loop = looptest.Loop[any]

func TestReleaseWakesWaitersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, lp := newRig(t, 1, Options{Maximum: 1}), new(loop)
		first := r.connect(Request{})
		var served []int
		leases := make([]Lease, 4)
		for i := range leases {
			leases[i] = r.NewLease(Request{})
			leases[i].Admission().Wait(time.Time{}, lp.Post, func(err error) {
				if err == nil {
					served = append(served, i)
				}
				leases[i].Release()
			})
		}
		leases[2].Release() // while it waits
		first.Release()
		leases[0].Release() // while its slot is on the way
		lp.Settle()
		if !slices.Equal(served, []int{1, 3}) || r.Waiting() != 0 || r.Endpoints()[0].Leases() != 0 {
			t.Errorf("served %v without any time passing; %d wait, %d leases", served, r.Waiting(), r.Endpoints()[0].Leases())
		}
	})
}

func TestWaitEndsAtItsDeadlineAndBlamesNoServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{Maximum: 1})
		r.connect(Request{})
		began, l := time.Now(), r.NewLease(Request{})
		err := l.AcquireContext(t.Context(), began.Add(2500*time.Millisecond))
		l.CountUnserved(err)
		if !errors.Is(err, outage.ErrNoneFree) || time.Since(began) != 2500*time.Millisecond || !r.Backends()[0].Up() {
			t.Errorf("%v after %v; up: %v", err, time.Since(began), r.Backends()[0].Up())
		}
	})
}

func TestWaitersFollowTheRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, 1, Options{Rate: 100}), time.Now()
		var clients sync.WaitGroup
		for range 500 {
			clients.Go(func() {
				l := r.NewLease(Request{})
				defer l.Release()
				if err := l.AcquireContext(t.Context(), time.Time{}); err != nil {
					t.Error(err)
				}
			})
		}
		clients.Wait()
		wants(t, "milliseconds", []int{int(time.Since(began).Milliseconds())}, 5000)
	})
}

func TestNewClientsDoNotOvertakeWaitersAtTheRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{Rate: 7})
		var mu sync.Mutex
		var served []int
		var clients sync.WaitGroup
		for i := range 300 {
			clients.Go(func() {
				l := r.NewLease(Request{})
				if l.AcquireContext(t.Context(), time.Time{}) == nil {
					l.Connected(0)
					mu.Lock()
					defer mu.Unlock()
					served = append(served, i)
				}
			})
			time.Sleep(3 * time.Millisecond)
		}
		clients.Wait()
		if len(served) != 300 || !slices.IsSorted(served) {
			t.Errorf("clients were served in the order %v", served)
		}
	})
}

func TestRecoveredServerIsNotOverrun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, lp := newRig(t, 1, Options{}), new(loop)
		r.Start()
		r.off[0].Store(true)
		r.connect(Request{})
		var connecting []*Lease
		for range 1000 {
			l := r.NewLease(Request{HealthyOnly: true})
			l.Admission().Wait(time.Time{}, lp.Post, func(error) { connecting = append(connecting, &l) })
		}
		time.Sleep(time.Minute)
		r.off[0].Store(false)
		time.Sleep(fastInterval)
		synctest.Wait()
		for _, want := range []int{initialWindow, 2 * initialWindow, 4 * initialWindow} {
			lp.Settle()
			wave := connecting
			connecting = nil
			if len(wave) != want {
				t.Fatalf("%d clients connect at once, want %d", len(wave), want)
			}
			for _, l := range wave {
				l.Connected(0)
			}
		}
	})
}

// Goroutines that acquire, wait and give up at the same time never exceed the maximum, and leave nothing behind.
func TestMaximumHoldsForAllLoops(t *testing.T) {
	const limit = 3
	r := newRig(t, 1, Options{Maximum: limit})
	var active atomic.Int32
	var loops sync.WaitGroup
	for range 8 {
		loops.Go(func() {
			for i := range 2000 {
				ctx, cancel := context.WithCancel(t.Context())
				if i%3 == 0 {
					cancel()
				}
				l := r.NewLease(Request{})
				if l.AcquireContext(ctx, time.Time{}) == nil {
					if n := active.Add(1); n > limit {
						t.Errorf("%d clients", n)
					}
					runtime.Gosched()
					active.Add(-1)
				}
				l.Release()
				cancel()
			}
		})
	}
	loops.Wait()
	if n := r.Endpoints()[0].Leases(); n != 0 || r.Waiting() != 0 || r.queue.connecting != 0 {
		t.Errorf("%d leases, %d waiters and %d attempts are left", n, r.Waiting(), r.queue.connecting)
	}
}

// A backend that completes 50 connects a second gets 125 a second, from clients that give up after 1 s.
func TestWaitQueueKeepsGoodputUnderOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds = 10
		r := newRig(t, 1, Options{Maximum: 5})
		var inTime atomic.Int64
		var clients sync.WaitGroup
		for range seconds * 125 {
			clients.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				l := r.NewLease(Request{})
				defer l.Release()
				if l.AcquireContext(ctx, time.Time{}) != nil {
					return
				}
				select {
				case <-time.After(100 * time.Millisecond):
					l.Connected(100 * time.Millisecond)
					inTime.Add(1)
				case <-ctx.Done():
				}
			})
			time.Sleep(time.Second / 125)
		}
		clients.Wait()
		if inTime.Load() < seconds*50*8/10 {
			t.Errorf("%d of %d possible clients were connected in time", inTime.Load(), seconds*50)
		}
	})
}

func TestOvertakenDataOutlastsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, lp := newRig(t, 1, Options{Maximum: 1}), new(loop)
		holder := r.connect(Request{})
		var served []int
		wait := func(id int) *Lease {
			l := r.NewLease(Request{})
			l.Admission().Wait(time.Now().Add(30*time.Second), lp.Post, func(err error) {
				if err == nil {
					served = append(served, id)
				}
				l.Release()
			})
			time.Sleep(time.Second)
			return &l
		}
		wait(1).Admission().ClientClosed()
		wait(2)
		holder.Admission().RecordWastedReply()
		time.Sleep(time.Minute)
		wait(3)
		holder.Release()
		lp.Settle()
		wants(t, "clients served", served, 3, 1)
	})
}
