package upstream

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// reload returns the next generation of r, with n backends.
func (r *rig) reload(t *testing.T, n int, o Options) *rig {
	next := newRig(t, n, o)
	next.Succeed(r.Pool)
	r.HandOver(next.Pool)
	return next
}

func TestWaitersKeepTheirOrderAndDeadlinesInReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, lp, began := newRig(t, 1, Options{Maximum: 1}), new(loop), time.Now()
		first.connect(Request{})
		var served, timedOut []int
		leases := make([]Lease, 5)
		wait := func(i int) {
			leases[i] = first.NewLease(Request{})
			leases[i].Wait(began.Add(10*time.Second), lp.Post, func(err error) {
				if errors.Is(err, outage.ErrNoneFree) {
					timedOut = append(timedOut, i)
				} else if err == nil && leases[i].Owner() == "third" {
					leases[i].Connected(0)
					served = append(served, i)
				}
			})
		}
		for i := range 4 {
			wait(i)
		}
		second := first.reload(t, 1, Options{Maximum: 1})
		wait(4) // it was connecting during the reload
		leases[1].Release()
		time.Sleep(4 * time.Second)
		third := second.reload(t, 1, Options{Maximum: 2, Owner: "third"})
		lp.Settle()
		leases[0].Release()
		lp.Settle()
		if !slices.Equal(served, []int{0, 2}) || first.Waiting()+second.Waiting() != 0 || third.Waiting() != 2 {
			t.Fatalf("served %v; the pools have %d, %d and %d waiters", served, first.Waiting(), second.Waiting(), third.Waiting())
		}
		time.Sleep(6 * time.Second)
		synctest.Wait()
		lp.Settle()
		if !slices.Equal(timedOut, []int{3, 4}) {
			t.Errorf("%v have timed out at their deadline", timedOut)
		}
	})
}

func TestWaiterAvoidsTheSameEndpointAfterAReload(t *testing.T) {
	r, lp := newRig(t, 2, Options{Maximum: 1}), new(loop)
	l := r.NewLease(Request{})
	_ = l.Acquire()
	r.connect(Request{})
	l.Skip(errOff)
	got := -1
	l.Wait(time.Time{}, lp.Post, func(error) { got = l.Backend().Index })
	r.reload(t, 3, Options{Maximum: 1})
	if lp.Settle(); got != 2 {
		t.Errorf("the client got backend %d, want the new one", got)
	}
}

func TestRotationContinuesInReloads(t *testing.T) {
	o := Options{Policy: RoundRobin, Weights: []int{99, 1}}
	r, light := newRig(t, 2, o), 0
	for range 20 {
		r = r.reload(t, 2, o)
		light += r.shares(10)[1]
	}
	if light != 2 {
		t.Errorf("the backend of weight 1 got %d of 200 clients", light)
	}
}
