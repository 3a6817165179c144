package upstream

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

var accepts = []string{"ws://a/", "ws://b/"}

// reload returns the next generation of r, with n backends.
func (r *rig) reload(t *testing.T, n int, o Options) *rig {
	o.State = r.State
	next := newRig(t, n, o)
	next.Activate()
	r.Stop()
	return next
}

func TestWaitersKeepTheirOrderAndDeadlinesInReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, lp, began := newRig(t, 1, Options{Accepts: accepts, Maximum: 1}), new(loop), time.Now()
		first.connect(Request{})
		var served, timedOut []int
		leases := make([]Lease, 5)
		wait := func(i int) {
			leases[i] = first.NewLease(Request{})
			leases[i].Admission().Wait(began.Add(10*time.Second), lp.Post, func(err error) {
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
		second := first.reload(t, 1, Options{Accepts: accepts, Maximum: 1})
		wait(4) // it was connecting during the reload
		leases[1].Release()
		time.Sleep(4 * time.Second)
		synctest.Wait() // the queue's timer is due at the same instant
		third := second.reload(t, 1, Options{Accepts: accepts, Maximum: 2, Owner: "third"})
		lp.Settle()
		leases[0].Release()
		lp.Settle()
		if !slices.Equal(served, []int{0, 2}) || third.Waiting() != 2 {
			t.Fatalf("served %v; %d wait", served, third.Waiting())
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
	r, lp := newRig(t, 2, Options{Accepts: accepts, Maximum: 1}), new(loop)
	l := r.NewLease(Request{})
	_ = l.Acquire()
	r.connect(Request{})
	l.Skip(errOff)
	got := -1
	l.Admission().Wait(time.Time{}, lp.Post, func(error) { got = l.Backend().Index })
	r.reload(t, 3, Options{Accepts: accepts, Maximum: 1})
	if lp.Settle(); got != 2 {
		t.Errorf("the client got backend %d, want the new one", got)
	}
}

func TestNoClientFollowsAReloadBeforeItsReview(t *testing.T) {
	r, lp := newRig(t, 1, Options{Accepts: accepts, Maximum: 1}), new(loop)
	retrying := r.NewLease(Request{})
	_ = retrying.Acquire()
	retrying.Skip(errOff)
	r.connect(Request{})
	var served []int
	leases := make([]Lease, 4)
	for i := range leases {
		leases[i] = r.NewLease(Request{})
		leases[i].Admission().Wait(time.Time{}, lp.Post, func(error) { served = append(served, i) })
	}
	next := newRig(t, 5, Options{Accepts: accepts, Maximum: 1, State: r.State})
	next.AwaitReview()
	next.Activate()
	leases[0].Migrate(&next.own)
	leases[2].Migrate(&next.own)
	next.queue.dispatch()
	if lp.Settle(); !slices.Equal(served, []int{0}) {
		t.Errorf("during the review, %v are served", served)
	}
	if err := retrying.Acquire(); !errors.Is(err, ErrBusy) {
		t.Errorf("during the review, a retry gets %v", err)
	}
	leases[1].Release()
	next.EndReview()
	if lp.Settle(); !slices.Equal(served, []int{0, 2, 3}) || retrying.Acquire() != nil {
		t.Errorf("after the review, %v are served", served)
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

func TestWaiterOfAnAcceptThatWasSplitOffKeepsItsPool(t *testing.T) {
	r, lp := newRig(t, 1, Options{Accepts: accepts, Maximum: 1, Owner: "old"}), new(loop)
	held := r.connect(Request{})
	var owners []any
	wait := func(p *Pool) *Lease {
		l := p.NewLease(Request{})
		l.Admission().Wait(time.Time{}, lp.Post, func(error) { owners = append(owners, l.Owner()) })
		return &l
	}
	wait(r.Pool)
	migrated := wait(r.Pool)
	next := r.reload(t, 2, Options{Accepts: accepts[:1], Maximum: 1, Owner: "new"})
	if migrated.Migrate(&next.own); !migrated.Admission().IsWaiting() {
		t.Error("a lease has lost its place in the same queue")
	}
	next.queue.dispatch()
	lp.Settle()
	held.Release()
	if lp.Settle(); !slices.Equal(owners, []any{"new", "old"}) {
		t.Errorf("served by %v", owners)
	}
}

func TestMigratedLeaseCountsInOnePlace(t *testing.T) {
	from, to := newRig(t, 2, Options{Policy: RoundRobin}), newRig(t, 1, Options{})
	first, second := from.connect(Request{}), from.connect(Request{})
	first.Migrate(&to.own)
	second.Migrate(&to.own) // which lacks its backend
	count := func(r *rig, i int) [2]int {
		return [2]int{r.Endpoints()[i].Leases(), int(r.Backends()[i].Summary().Connections)}
	}
	if count(from, 0) != [2]int{} || count(from, 1) != [2]int{} || count(to, 0) != [2]int{1, 1} {
		t.Errorf("leases and connections: %v and %v stay, %v have moved", count(from, 0), count(from, 1), count(to, 0))
	}
	to = to.reload(t, 2, Options{})
	if second.Migrate(&to.own); count(to, 1) != [2]int{1, 1} {
		t.Errorf("the backend that has returned counts %v", count(to, 1))
	}
	first.Release()
	if second.Release(); count(to, 0) != [2]int{} || count(to, 1) != [2]int{} {
		t.Errorf("%v and %v are left", count(to, 0), count(to, 1))
	}
}

func TestDiscardedPoolChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{})
		r.Start()
		r.off[0].Store(true)
		r.comes(0)
		newRig(t, 3, Options{State: r.State, Maximum: 1}).Stop()
		r.off[0].Store(false)
		time.Sleep(defaultMaxBackoff)
		if !r.IsActive() || r.comes(0) != 0 {
			t.Error("the running pool has missed that its first backend is back")
		}
	})
}
