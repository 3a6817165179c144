package upstream

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

var errSilent = &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}

// pass lets virtual time pass, and waits for what happens at its end.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// failWith has the probes of backend i fail with err while it is off, and returns their count. With errSilent they hang.
func (r *rig) failWith(i int, err error) *atomic.Int64 {
	probes := new(atomic.Int64)
	r.Backends()[i].Probe = func(ctx context.Context, _ netip.AddrPort) error {
		probes.Add(1)
		if !r.off[i].Load() {
			return nil
		}
		if connectResultOf(err) == unanswered {
			<-ctx.Done()
		}
		return err
	}
	return probes
}

// stop switches backend i off, and returns how many clients that has disconnected.
func (r *rig) stop(i int) (lost int) {
	r.off[i].Store(true)
	r.held = slices.DeleteFunc(r.held, func(l *Lease) bool {
		isLost := l.Backend().Index == i
		if isLost {
			l.Release()
			lost++
		}
		return isLost
	})
	return lost
}

func (r *rig) loads() (loads []int) {
	for _, e := range r.Endpoints() {
		loads = append(loads, e.Leases())
	}
	return loads
}

// openWebSockets connects n long-lived clients, and returns how many have failed.
func (r *rig) openWebSockets(n int) (failed int) {
	for range n {
		if l := r.connect(Request{Framed: true}); l == nil {
			failed++
		} else {
			l.Responded(http.StatusSwitchingProtocols)
		}
	}
	return failed
}

func TestBackendThatReturnsIsInUseWithinASecond(t *testing.T) {
	for _, c := range []struct {
		err    error
		within time.Duration
	}{{errOff, fastInterval}, {BadResponse("503"), time.Second}, {errSilent, time.Second}} {
		for _, isActive := range []bool{false, true} {
			for _, outage := range []time.Duration{6100 * time.Millisecond, 33300 * time.Millisecond, 118 * time.Second} {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t, 2, Options{ActiveChecks: isActive})
					r.failWith(0, c.err)
					r.Start()
					pass(time.Hour)
					r.stop(0)
					r.serve(t, Request{}).Fail(c.err)
					pass(outage)
					r.off[0].Store(false)
					if pass(c.within); r.comes(0) != 0 {
						t.Errorf("%v for %v, active check %v: unused %v later", c.err, outage, isActive, c.within)
					}
				})
			}
		}
	}
}

func TestProbesOfAServerThatAcceptsConnectionsAreOneASecond(t *testing.T) {
	for _, err := range []error{BadResponse("503"), errSilent} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 2, Options{ActiveChecks: true})
			probes := r.failWith(0, err)
			r.stop(0)
			r.Start()
			r.seconds(100, func() { r.comes(0) })
			if n := probes.Load(); n > 111 { // a silent one also has a probe with the whole timeout
				t.Errorf("%v: %d probes in 100 s", err, n)
			}
		})
	}
}

// The backoff probes at 0, 1, 3, 7 and 15 s, and then every 15 s.
func TestDeadAddressOf500ServicesCostsOnlyTheBackoff(t *testing.T) {
	testkit.Slow(t)
	const services, inFirstMinute, inLaterMinute = 500, 8, 4
	for _, hasClients := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var counts []*atomic.Int64
			for range services {
				r := newRig(t, 2, Options{ActiveChecks: true})
				counts = append(counts, r.failWith(0, errOff))
				r.stop(0)
				if r.Start(); hasClients {
					r.comes(0)
				}
			}
			inNextMinute := func() int64 {
				pass(time.Minute)
				return sumOf(counts)
			}
			if got := inNextMinute(); !hasClients && got != services*inFirstMinute {
				t.Errorf("%d probes in the first minute without clients, want %d", got, services*inFirstMinute)
			}
			inNextMinute()
			if got := inNextMinute(); got > services*inLaterMinute {
				t.Errorf("clients %v: %d probes in the third minute, want %d", hasClients, got, services*inLaterMinute)
			}
		})
	}
}

// share500 returns 500 services with clients, whose first backend is dead, and the count of the probes of each.
func share500(t *testing.T, addr func(service int) string) (rigs []*rig, counts []*atomic.Int64) {
	shared := Shared{Watches: new(outage.Watches)}
	for i := range 500 {
		backends := []*Backend{{URI: "dead", Addrs: looptest.Addrs(addr(i))}, {URI: "live", Addrs: looptest.Addrs("10.0.0.2:80")}}
		r := &rig{Pool: New(backends, Options{Shared: shared}, discard), off: make([]atomic.Bool, 2)}
		t.Cleanup(r.Stop)
		rigs, counts = append(rigs, r), append(counts, r.failWith(0, errOff))
		r.stop(0)
		r.Start()
		r.comes(0)
	}
	return rigs, counts
}

func sumOf(counts []*atomic.Int64) (sum int64) {
	for _, n := range counts {
		sum += n.Swap(0)
	}
	return sum
}

func TestServicesShareTheEarlyProbesOfAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const backoffProbes, earlyProbes = 500 * 8, 10 * 61
		rigs, counts := share500(t, func(int) string { return "10.0.0.1:80" })
		pass(30 * time.Second)
		for _, r := range rigs[:499] { // whichever sends the probes has to hand them over
			r.Stop()
		}
		pass(31 * time.Second)
		if got := sumOf(counts); got > backoffProbes+earlyProbes {
			t.Errorf("%d probes in the first minute", got)
		}
		rigs[499].off[0].Store(false)
		if pass(fastInterval); rigs[499].comes(0) != 0 {
			t.Error("the last service has not taken over the probes")
		}
	})
}

func TestAllServicesLearnThatTheirAddressIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rigs, _ := share500(t, func(int) string { return "10.0.0.1:80" })
		pass(16 * time.Second)
		for _, r := range rigs {
			r.off[0].Store(false)
		}
		pass(fastInterval)
		if i := slices.IndexFunc(rigs, func(r *rig) bool { return r.comes(0) != 0 }); i >= 0 {
			t.Errorf("service %d does not use the backend", i)
		}
	})
}

func TestEarlyProbesOfManyAddressesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, counts := share500(t, func(i int) string { return fmt.Sprint("10.0.0.1:", 1000+i) })
		pass(16 * time.Second)
		sumOf(counts)
		pass(10 * time.Second)
		if got := sumOf(counts); got != 20*100 {
			t.Errorf("%d probes in 10 s, want 100 for each of 20 addresses", got)
		}
	})
}

func TestWhatCountsAsHavingClients(t *testing.T) {
	for name, c := range map[string]struct {
		before, during func(*rig)
		isFast         bool
	}{
		"none":                   {func(*rig) {}, func(*rig) {}, false},
		"one that left long ago": {func(r *rig) { r.connect(Request{}).Release() }, func(*rig) {}, false},
		"one at another backend": {func(r *rig) { l := r.NewLease(Request{}); l.AcquireAt(r.Endpoints()[1]) }, func(*rig) {}, true},
		"a first client":         {func(*rig) {}, func(r *rig) { r.connect(Request{}).Release() }, true},
		"one that fails at once": {func(*rig) {}, func(r *rig) { r.stop(1); r.connect(Request{}) }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 2, Options{ActiveChecks: true})
			probes := r.failWith(0, errOff)
			r.Start()
			c.before(r)
			pass(time.Hour)
			r.stop(0)
			pass(time.Minute)
			c.during(r)
			probes.Store(0)
			if pass(10 * time.Second); (probes.Load() >= 40) != c.isFast {
				t.Errorf("%s: %d probes in 10 s", name, probes.Load())
			}
		})
	}
}

func TestAddressFamilyThatNeverWorkedKeepsItsBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var refusals atomic.Int64
		localhost := &Backend{Addrs: looptest.Addrs("127.0.0.1:80", "[::1]:80"), Probe: func(_ context.Context, addr netip.AddrPort) error {
			if addr.Addr().Is4() {
				return nil
			}
			time.Sleep(time.Millisecond) // A refusal that precedes the first success over IPv4 earns one early probe.
			refusals.Add(1)
			return errOff
		}}
		r := &rig{Pool: New([]*Backend{localhost}, Options{ActiveChecks: true}, discard)}
		defer r.Stop()
		r.Start()
		r.serve(t, Request{})
		if pass(time.Minute); refusals.Load() > 8 {
			t.Errorf("%d probes of ::1 in a minute", refusals.Load())
		}
	})
}

func TestCapsOnTheBackoffOutlastTheRestartWindow(t *testing.T) {
	for want, o := range map[int64]Options{
		20:  {ActiveChecks: true, MaxBackoff: 3 * time.Second},
		30:  {ActiveChecks: true, RefuseUnhealthy: true},
		120: {ActiveChecks: true, ProbeInterval: 500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 2, o)
			probes := r.failWith(0, errOff)
			r.stop(0)
			r.Start()
			r.comes(0)
			pass(2 * restartWindow)
			probes.Store(0)
			if pass(time.Minute); probes.Load() != want {
				t.Errorf("%+v: %d probes in a minute, want %d", o, probes.Load(), want)
			}
		})
	}
}

func forEachBalancedPool(t *testing.T, test func(*testing.T, *rig)) {
	for _, policy := range []Policy{RoundRobin, LeastConnections} {
		for _, isActive := range []bool{false, true} {
			t.Run(fmt.Sprintf("policy %d, active check %v", policy, isActive), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t, 3, Options{Policy: policy, ActiveChecks: isActive})
					r.Start()
					test(t, r)
				})
			})
		}
	}
}

func TestWebSocketsSpreadAfterAllBackendsRestart(t *testing.T) {
	for _, outage := range []time.Duration{20 * time.Second, 10 * time.Minute} {
		forEachBalancedPool(t, func(t *testing.T, r *rig) {
			r.openWebSockets(60)
			lost := r.stop(0) + r.stop(1) + r.stop(2)
			r.seconds(int(outage/time.Second), func() { r.openWebSockets(1) })
			r.off[0].Store(false)
			r.openWebSockets(1)
			for i := 1; i < 3; i++ {
				pass(300 * time.Millisecond)
				r.off[i].Store(false)
			}
			pass(fastInterval)
			r.openWebSockets(lost - 1)
			wants(t, fmt.Sprint("after ", outage), r.loads(), 20, 20, 20)
		})
	}
}

// The clients do not wait for the last backend: they return within a second, one after another.
func TestWebSocketsSpreadWhileBackendsReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 3, Options{Policy: LeastConnections})
		r.failWith(1, errOff)
		r.failWith(2, errOff)
		r.Start()
		r.openWebSockets(60)
		lost := r.stop(0) + r.stop(1) + r.stop(2)
		r.seconds(3, func() { r.openWebSockets(1) })
		for i := range lost {
			if i%18 == 0 && i/18 < 3 { // 0.3 s apart
				r.off[i/18].Store(false)
			}
			r.openWebSockets(1)
			pass(time.Second / 60)
		}
		if loads := r.loads(); slices.Max(loads) > 25 {
			t.Errorf("the backends have %v clients, want about 20 each", loads)
		}
	})
}

func TestWebSocketsSpreadInARollingRestart(t *testing.T) {
	forEachBalancedPool(t, func(t *testing.T, r *rig) {
		r.openWebSockets(60)
		for i := range 3 {
			r.openWebSockets(r.stop(i))
			pass(10 * time.Second)
			r.off[i].Store(false)
			pass(3 * time.Second)
		}
		if loads := r.loads(); slices.Max(loads) > 38 { // a round robin at full weights ends as 37.5, 22.5 and 0
			t.Errorf("the backends have %v clients", loads)
		}
	})
}
