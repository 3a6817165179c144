package upstream

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// failingProbes returns a started pool whose backends have failed their probes for a minute, and still fail them.
func failingProbes(t *testing.T, n int, o Options) *rig {
	r := newRig(t, n, o)
	for i := range n {
		r.off[i].Store(true)
	}
	r.Start()
	r.connect(Request{})
	time.Sleep(time.Minute)
	synctest.Wait()
	return r
}

// serve connects a client to the first endpoint that it gets, whatever the probes say.
func (r *rig) serve(t *testing.T, request Request) *Lease {
	t.Helper()
	l := r.NewLease(request)
	if err := l.Acquire(); err != nil {
		t.Fatal(err)
	}
	l.Connected(0)
	return &l
}

func TestPolicyAppliesWhenAllFailTheirActiveCheck(t *testing.T) {
	for _, policy := range []Policy{RoundRobin, LeastConnections, Hash} {
		synctest.Test(t, func(t *testing.T) {
			o := Options{Policy: policy, Weights: []int{0, 3, 2, 1}, ActiveChecks: true}
			r, got := failingProbes(t, 4, o), make([]int, 4)
			for key := range uint64(3000) {
				got[r.serve(t, Request{Key: key}).Backend().Index]++
				time.Sleep(5 * time.Millisecond)
			}
			wants(t, "compared with a healthy pool", got, newRig(t, 4, o).shares(3000)...)
			if r.Healthy() {
				t.Error("a connection has overruled the active check")
			}
		})
	}
}

func TestStickyClientsStayWhenAllRecover(t *testing.T) {
	for _, active := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := failingProbes(t, 3, Options{Policy: Hash, ActiveChecks: active})
			visit := func() {
				t.Helper()
				for _, own := range r.Endpoints() {
					if got := r.serve(t, Request{Pin: own.id}).Endpoint(); got != own {
						t.Fatalf("active checks %v: the client of %v got %v", active, own.Addr, got.Addr)
					}
				}
			}
			for i := range r.off {
				r.off[i].Store(false)
			}
			visit()
			synctest.Wait()
			if s, _ := r.Snapshot(); len(s.Places) > 0 {
				t.Errorf("active checks %v: %v wait for their backoff", active, s.Places)
			}
			time.Sleep(retestTime)
			visit()
		})
	}
}

func TestStickyClientLeavesTheServerThatStaysDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := failingProbes(t, 2, Options{Policy: Hash, ActiveChecks: true})
		own := r.Endpoints()[0]
		r.off[1].Store(false)
		for passed := time.Duration(0); passed < 2*retestTime; passed += retestTime / 4 {
			if stays := r.serve(t, Request{Pin: own.id}).Endpoint() == own; stays != (passed < retestTime) {
				t.Errorf("after %v, the client stays: %v", passed, stays)
			}
			time.Sleep(retestTime / 4)
		}
	})
}

func TestClientsQueueWhenAllFailTheirActiveCheck(t *testing.T) {
	for _, policy := range []Policy{RoundRobin, Hash} {
		synctest.Test(t, func(t *testing.T) {
			r := failingProbes(t, 1, Options{Policy: policy, Maximum: 1, ActiveChecks: true})
			time.AfterFunc(3*retestTime, r.serve(t, Request{}).Release)
			l := r.NewLease(Request{})
			if err := l.AcquireContext(t.Context(), time.Time{}); err != nil {
				t.Fatalf("policy %d: %v", policy, err)
			}
			l.Fail(errOff)
			if err := l.Acquire(); !errors.Is(err, errOff) {
				t.Errorf("policy %d, after a failed attempt: %v", policy, err)
			}
		})
	}
}
