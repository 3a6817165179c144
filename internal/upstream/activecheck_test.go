package upstream

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// seconds lets n seconds pass, calls each in every one of them, and evaluates the backends as the gateway does.
func (r *rig) seconds(n int, each func()) {
	for range n {
		each()
		<-time.After(time.Second)
		synctest.Wait()
		for _, b := range r.Backends() {
			b.Evaluate(time.Now())
		}
	}
}

func idle() {}

func TestBackendIsDownForAsLongAsItsCheckFails(t *testing.T) {
	for _, c := range []struct {
		name   string
		probe  error
		status int // that clients get; 0 if none come
		want   ClientOutcome
	}{
		{"503, requests work", BadResponse("503"), 200, Served},
		{"503, requests fail too", BadResponse("503"), 500, Accepted},
		{"503, no traffic", BadResponse("503"), 0, Accepted},
		{"no response, requests work", ErrNoResponse, 200, Served},
		{"nothing listens", errOff, 0, Rejected},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, Options{ActiveChecks: true})
			b := r.Backends()[0]
			b.HTTP, b.Probe = true, func(context.Context, netip.AddrPort) error {
				if r.off[0].Load() {
					return c.probe
				}
				return nil
			}
			client := func() {
				if c.status != 0 {
					r.serve(t, Request{}).Release()
					b.RecordResponse(c.status, 0)
				}
			}
			r.off[0].Store(true)
			r.Start()
			r.seconds(3, client)
			r.seconds(200, func() {
				client()
				if h := b.Health(); h.Condition != outage.Down || h.Clients != c.want || b.Up() || b.Summary().Up || r.Healthy() {
					t.Fatalf("%s: %+v, up: %v, in rotation: %v", c.name, h, b.Up(), r.Healthy())
				}
			})
			r.off[0].Store(false)
			r.seconds(16, idle)
			if h := b.Health(); h.Condition == outage.Down || !b.Summary().Up || !r.Healthy() {
				t.Errorf("%s, afterwards: %+v, up: %v, in rotation: %v", c.name, h, b.Up(), r.Healthy())
			}
		})
	}
}

func TestReloadThatRemovesTheCheckEndsItsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := failingProbes(t, 1, Options{ActiveChecks: true}).reload(t, 1, Options{})
		r.seconds(20, idle)
		if b := r.Backends()[0]; b.Health().Condition != "" || !b.Up() || !r.Healthy() {
			t.Errorf("%+v, up: %v, in rotation: %v", b.Health(), b.Up(), r.Healthy())
		}
	})
}

func TestClientsAreRefusedOnlyWhileEveryCheckFails(t *testing.T) {
	for policy := range Hash + 1 {
		synctest.Test(t, func(t *testing.T) {
			r := failingProbes(t, 2, Options{Policy: policy, ActiveChecks: true, RefuseUnhealthy: true})
			l := r.NewLease(Request{})
			if err := l.Acquire(); !errors.Is(err, ErrUnhealthy) {
				t.Errorf("policy %d: %v", policy, err)
			}
			r.off[1].Store(false)
			r.seconds(2, idle)
			r.serve(t, Request{}).Fail(errOff) // down, but its check has not failed
			if got := r.comes(1); got != 1 {
				t.Errorf("policy %d: the client got backend %d", policy, got)
			}
		})
	}
}

func TestAddedBackendGetsClientsAfterItsFirstProbe(t *testing.T) {
	for policy := range Hash + 1 {
		synctest.Test(t, func(t *testing.T) {
			o := Options{Policy: policy, ActiveChecks: true, Weights: []int{0, 1}}
			first := newRig(t, 1, o)
			first.Start()
			o.State = first.State
			r, responds := newRig(t, 2, o), make(chan struct{})
			r.Backends()[1].Probe = func(context.Context, netip.AddrPort) error { <-responds; return nil }
			r.Activate()
			wants(t, "before the probe has ended", r.shares(100), 100, 0)
			r.Backends()[0].SetDrained(true)
			wants(t, "without another backend", r.shares(100), 0, 100)
			r.Backends()[0].SetDrained(false)
			close(responds)
			synctest.Wait()
			wants(t, "after the probe", r.shares(100), 0, 100)
		})
	}
}

func TestAddedAddressIsProbedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var addrs atomic.Value
		addrs.Store(looptest.Addrs("10.0.0.2:80")())
		b := &Backend{
			Addrs: func() []netip.AddrPort { return addrs.Load().([]netip.AddrPort) },
			Probe: func(context.Context, netip.AddrPort) error { <-time.After(time.Millisecond); return nil },
		}
		r := &rig{Pool: New([]*Backend{b}, Options{ActiveChecks: true}, discard)}
		r.Start()
		defer r.Stop()
		<-time.After(time.Second)
		addrs.Store(append(looptest.Addrs("10.0.0.1:80")(), b.Addrs()...))
		for _, want := range []string{"10.0.0.2:80", "10.0.0.1:80"} {
			if got := r.serve(t, Request{}).Endpoint().Addr.String(); got != want {
				t.Errorf("the client got %s, want %s", got, want)
			}
			<-time.After(10 * time.Millisecond)
		}
	})
}

func TestUpgradeKeepsTheResultsOfActiveChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{ActiveChecks: true, RefuseUnhealthy: true}
		saved, _ := failingProbes(t, 1, o).Snapshot()
		next := newRig(t, 2, o)
		next.Restore(saved)
		if failing, added := next.Backends()[0], next.Backends()[1]; failing.Up() || !next.refuses(next.Endpoints()[0]) || !added.Untested() {
			t.Errorf("the failing backend is up: %v; the added one is untested: %v", failing.Up(), added.Untested())
		}
		next = newRig(t, 2, o)
		next.Restore(&Snapshot{}) // of a release that does not list the tested ones
		if next.Backends()[0].Untested() {
			t.Error("a backend is untested after an upgrade from an earlier release")
		}
	})
}

// The caller of Evaluate reads the clock first, and may then be delayed for as long as a check takes to fail.
func TestServedClientCountsInADelayedEvaluation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{ActiveChecks: true})
		b, before := r.Backends()[0], time.Now()
		b.Probe = func(context.Context, netip.AddrPort) error { return BadResponse("503") }
		b.Evaluate(before)
		<-time.After(time.Second)
		r.Start()
		synctest.Wait()
		r.serve(t, Request{}).Release()
		b.Evaluate(before)
		if h := b.Health(); h.Condition != outage.Down || h.Clients != Served {
			t.Errorf("%+v", h)
		}
	})
}
