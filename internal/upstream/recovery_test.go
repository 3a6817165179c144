package upstream

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A reply is what a backend does with a client. It reports whether the client is served.
type reply func(*Lease) bool

func serves(l *Lease) bool {
	if l.framed {
		l.Responded(http.StatusSwitchingProtocols)
	} else {
		l.Responded(http.StatusOK)
	}
	return true
}

func responds(status int) reply {
	return func(l *Lease) bool {
		l.Responded(status)
		return false
	}
}

func closesEarly(l *Lease) bool {
	l.Responded(http.StatusSwitchingProtocols)
	l.ClosedEarly()
	return false
}

// visit sends one client, which leaves at once. The first backend gives it the reply first, and the others accept it.
func (r *rig) visit(request Request, first reply) (backend int, isServed bool) {
	l := r.connect(request)
	defer l.Release()
	if backend = l.Backend().Index; backend == 0 {
		return backend, first(l)
	}
	return backend, serves(l)
}

// stream sends ten clients a second for d, and returns how many the first backend gets.
func (r *rig) stream(d time.Duration, request Request, first reply) (got int) {
	const interval = 100 * time.Millisecond
	for range d / interval {
		if backend, _ := r.visit(request, first); backend == 0 {
			got++
		}
		pass(interval)
	}
	return got
}

// crash stops backend i, and lets a client notice that.
func (r *rig) crash(i int) {
	r.stop(i)
	l := r.NewLease(Request{})
	l.AcquireAt(r.Endpoints()[i])
	l.Fail(errOff)
}

// restart takes the first backend away for the given time, and returns when a probe has found it again.
func (r *rig) restart(outage time.Duration) {
	r.crash(0)
	r.connect(Request{}).Release()
	pass(outage)
	r.off[0].Store(false)
	pass(fastInterval)
}

func startedRig(t *testing.T, n int, o Options) *rig {
	r := newRig(t, n, o)
	r.Start()
	pass(time.Hour)
	return r
}

var (
	webSocket = Request{Framed: true}
	policies  = map[string]Policy{"in-order": InOrder, "round-robin": RoundRobin, "least-connections": LeastConnections}
)

// forEachPolicy runs test in virtual time for each policy that places clients freely.
func forEachPolicy(t *testing.T, test func(*testing.T, Policy)) {
	for name, policy := range policies {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, policy) }) })
	}
}

func TestBackendThatIsNotReadyCostsFewClients(t *testing.T) {
	for name, c := range map[string]struct {
		request Request
		reply   reply
	}{
		"503 to requests":   {Request{}, responds(http.StatusServiceUnavailable)},
		"500 to handshakes": {webSocket, responds(http.StatusInternalServerError)},
		"101 and 1011":      {webSocket, closesEarly},
	} {
		for _, backends := range []int{3, minIndexed} {
			t.Run(fmt.Sprint(name, ", ", backends), func(t *testing.T) {
				forEachPolicy(t, func(t *testing.T, policy Policy) {
					r := startedRig(t, backends, Options{Policy: policy})
					r.openWebSockets(2 * backends)
					r.restart(4 * time.Second)
					most := map[Policy]int{InOrder: 8, RoundRobin: 3, LeastConnections: 3}[policy]
					if failed := r.stream(5*time.Second, c.request, c.reply); failed > most {
						t.Errorf("%d of 50 clients fail, want %d at most", failed, most)
					}
					r.stream(maxPause, c.request, serves)
					if got := r.stream(10*time.Second, c.request, serves); got < 100/backends {
						t.Errorf("once it is ready, it gets %d of 100 clients", got)
					}
				})
			})
		}
	}
}

func TestBackendThatClosesWebSocketsAfterAMomentIsAvoided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startedRig(t, 3, Options{Policy: LeastConnections})
		r.openWebSockets(60)
		r.restart(4 * time.Second)
		var open []*Lease // at the first backend, by the tick in which they came
		failed := 0
		for range 100 {
			l := r.connect(webSocket)
			if serves(l); l.Backend().Index != 0 {
				l.Release()
				l = nil
			}
			if open = append(open, l); len(open) > 4 && open[len(open)-5] != nil {
				open[len(open)-5].ClosedEarly()
				open[len(open)-5].Release()
				failed++
			}
			pass(100 * time.Millisecond)
		}
		if failed > 20 {
			t.Errorf("%d of 100 clients fail", failed)
		}
	})
}

func TestReadyBackendHasItsShareAtOnce(t *testing.T) {
	for _, request := range []Request{{}, webSocket} {
		forEachPolicy(t, func(t *testing.T, policy Policy) {
			r := startedRig(t, 2, Options{Policy: policy})
			r.restart(7 * time.Second)
			if got := r.stream(time.Second, request, serves); got < 5 {
				t.Errorf("it gets %d of 10 clients", got)
			}
		})
	}
}

func TestOneClientTakesNoPrimaryOut(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*rig)
		status int
	}{
		"a missing icon just after a return": {func(r *rig) { r.restart(21 * time.Second) }, http.StatusNotFound},
		"errors":                             {func(*rig) {}, http.StatusInternalServerError},
		"a burst of errors just after a return": {func(r *rig) {
			r.restart(21 * time.Second)
			r.stream(500*time.Millisecond, Request{}, responds(http.StatusInternalServerError))
		}, http.StatusOK},
		"errors after another client": {func(r *rig) {
			r.restart(21 * time.Second)
			r.visit(Request{}, serves)
		}, http.StatusInternalServerError},
		"errors after an undrain": {func(r *rig) {
			r.Backends()[0].SetDrained(true)
			r.restart(21 * time.Second)
			r.Backends()[0].SetDrained(false)
		}, http.StatusInternalServerError},
	} {
		for _, o := range []Options{{Policy: InOrder}, {Policy: RoundRobin, Weights: []int{1, 0}}} {
			synctest.Test(t, func(t *testing.T) {
				r := startedRig(t, 2, o)
				c.before(r)
				got := r.stream(3*time.Second, Request{}, responds(c.status)) + r.stream(time.Second, Request{}, serves)
				if why := r.Endpoints()[0].Avoidance(); got != 40 || why != "" {
					t.Errorf("%s, policy %d: the primary gets %d of 40 requests, and is avoided because %q", name, o.Policy, got, why)
				}
			})
		}
	}
}

// The client's requests fail at every backend, and outnumber all others.
func TestFloodOfErrorsLeavesTheSharesAlone(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, policy Policy) {
		r, got := startedRig(t, 3, Options{Policy: policy}), make([]int, 3)
		r.restart(4 * time.Second)
		random := rand.New(rand.NewPCG(1, 2))
		for range 3000 {
			l := r.connect(Request{})
			if random.IntN(10) == 0 {
				serves(l)
				got[l.Backend().Index]++
			} else {
				l.Responded(http.StatusInternalServerError)
			}
			l.Release()
			pass(10 * time.Millisecond)
		}
		if policy == InOrder && got[1]+got[2] > 0 || policy != InOrder && slices.Min(got) < 60 {
			t.Errorf("the backends serve %v of the other clients", got)
		}
	})
}

func TestStickyClientsAreNeitherMovedNorCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startedRig(t, 2, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}})
		pinned, newcomer := Request{Pin: r.Endpoints()[0].id}, Request{NewSession: true}
		fails := responds(http.StatusInternalServerError)
		r.stream(3*time.Second, pinned, fails)
		wants(t, "new users after errors of a pinned one", []int{r.stream(time.Second, newcomer, serves)}, 5)
		r.stream(4*time.Second, newcomer, fails)
		got := []int{r.stream(time.Second, newcomer, fails), r.stream(time.Second, pinned, fails)}
		wants(t, "new and pinned users at a failing backend", got, 0, 10)
	})
}

func TestPagesDoNotHideFailingWebSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, sockets, pages := startedRig(t, 2, Options{Policy: RoundRobin}), 0, 0
		r.restart(time.Second)
		for range 10 {
			sockets += r.stream(400*time.Millisecond, webSocket, closesEarly)
			pages += r.stream(400*time.Millisecond, Request{}, serves)
		}
		if sockets > 5 || pages < 20 {
			t.Errorf("it gets %d of 40 WebSockets and %d of 40 requests", sockets, pages)
		}
	})
}

func TestAvoidedBackendTakesClientsThatHaveNoOther(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, policy Policy) {
		r := startedRig(t, 2, Options{Policy: policy, Maximum: 1})
		r.restart(4 * time.Second)
		r.stream(3*time.Second, Request{}, responds(http.StatusServiceUnavailable))
		if got := []int{r.comes(0), r.comes(0)}; !slices.Equal(got, []int{1, 0}) {
			t.Errorf("two clients get the backends %v, want the working one and then the other", got)
		}
	})
}

func TestCrashLoopGetsNoClients(t *testing.T) {
	for _, uptime := range []time.Duration{time.Second, 3 * time.Second, 4500 * time.Millisecond} {
		forEachPolicy(t, func(t *testing.T, policy Policy) {
			r := startedRig(t, 3, Options{Policy: policy})
			r.restart(2 * time.Second)
			r.stream(uptime, webSocket, serves)
			r.restart(2 * time.Second)
			r.stream(uptime, webSocket, serves)
			r.restart(2 * time.Second)
			got := 0
			for range 5 {
				got += r.stream(uptime, webSocket, serves)
				r.stop(0) // Only a probe can notice.
				r.stream(2*time.Second, webSocket, serves)
				r.off[0].Store(false)
				pass(fastInterval)
			}
			if got > 0 {
				t.Errorf("up for %v each time: it gets %d clients", uptime, got)
			}
			pass(maxPause)
			if got := r.stream(3*time.Second, webSocket, serves); got < 10 {
				t.Errorf("once it stays up, it gets %d of 30 clients", got)
			}
		})
	}
}

func TestWhatIsNoCrashLoop(t *testing.T) {
	for name, before := range map[string]func(*rig){
		"a deploy and its rollback": func(r *rig) { r.restart(time.Second) },
		"two restarts a minute earlier": func(r *rig) {
			r.restart(time.Second)
			r.restart(time.Second)
			pass(stableTime)
		},
		"a rejection during the shutdown": func(r *rig) {
			r.restart(time.Second)
			r.connect(Request{}).MarkStopping()
			pass(2 * minBackoff)
		},
		"a drained restart": func(r *rig) {
			r.restart(time.Second)
			r.Backends()[0].SetDrained(true)
			r.restart(time.Second)
			r.Backends()[0].SetDrained(false)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := startedRig(t, 2, Options{})
			before(r)
			if r.restart(time.Second); r.comes(0) != 0 {
				t.Errorf("after %s, the backend is not in use", name)
			}
		})
	}
}

func TestTCPBackendKeepsItsBackoffUnlessItIsChecked(t *testing.T) {
	for isActive, want := range map[bool][]int{false: {0, 10}, true: {70, 10}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 2, Options{ActiveChecks: isActive})
			r.Backends()[0].Opaque = true
			r.Start()
			pass(time.Hour + time.Second)
			r.restart(7100 * time.Millisecond) // The backoff lasts until 15 s.
			early := r.stream(7*time.Second, webSocket, serves)
			pass(time.Second)
			wants(t, fmt.Sprint("active check: ", isActive), []int{early, r.stream(time.Second, webSocket, serves)}, want...)
		})
	}
}

// withBadClient lets one client fail at every backend once a second, for 100 s. From the time first on, others arrive at
// random, with the mean gap. It returns how many of those each backend serves.
func (r *rig) withBadClient(seed uint64, request Request, fails reply, first, gap time.Duration) []int {
	const tick = 50 * time.Millisecond
	got, random := make([]int, len(r.off)), rand.New(rand.NewPCG(seed, 0))
	for now := time.Duration(0); now < 100*time.Second; now += tick {
		if now%time.Second == 0 {
			l := r.connect(request)
			fails(l)
			l.Release()
		}
		if pass(tick); now >= first && random.Int64N(int64(gap)) < int64(tick) {
			backend, _ := r.visit(request, serves)
			got[backend]++
		}
	}
	return got
}

// After a restart, the failing client is alone for up to 13 s, and looks like a backend that is not ready until it has
// failed at the second one too. That can divert the clients of one second.
func TestOneClientHardlyChangesTheShareOfAStandbyOrACanary(t *testing.T) {
	testkit.Slow(t)
	for name, c := range map[string]struct {
		options Options
		most    float64 // the share of the second backend
	}{
		"standby":               {Options{Policy: InOrder}, 0.001},
		"backup":                {Options{Policy: RoundRobin, Weights: []int{1, 0}}, 0.001},
		"canary":                {Options{Policy: RoundRobin, Weights: []int{19, 1}}, 0.1},
		"canary by connections": {Options{Policy: LeastConnections, Weights: []int{19, 1}}, 0.1},
	} {
		for request, fails := range map[Request]reply{{}: responds(http.StatusInternalServerError), webSocket: closesEarly} {
			for _, hasRestarted := range []bool{false, true} {
				for _, gap := range []time.Duration{500 * time.Millisecond, 2 * time.Second} {
					all, second := 0, 0
					for seed := range uint64(10) {
						synctest.Test(t, func(t *testing.T) {
							r := startedRig(t, 2, c.options)
							if hasRestarted {
								r.restart(2 * time.Second)
							}
							got := r.withBadClient(seed, request, fails, time.Duration(seed)*1500*time.Millisecond, gap)
							all, second = all+got[0]+got[1], second+got[1]
						})
					}
					if float64(second) > c.most*float64(all) {
						t.Errorf("%s, WebSockets %v, restart %v, gap %v: it gets %d of %d clients", name, request.Framed, hasRestarted, gap, second, all)
					}
				}
			}
		}
	}
}

func TestStrayErrorsElsewhereDoNotEndTheProtection(t *testing.T) {
	for _, policy := range []Policy{RoundRobin, LeastConnections} {
		synctest.Test(t, func(t *testing.T) {
			r, failed := startedRig(t, 3, Options{Policy: policy}), 0
			r.openWebSockets(6)
			r.restart(time.Second)
			for i := range 3000 {
				l := r.connect(Request{})
				switch {
				case l.Backend().Index == 0:
					failed++
					l.Responded(http.StatusServiceUnavailable)
				case i%100 == 0:
					l.Responded(http.StatusInternalServerError)
				default:
					serves(l)
				}
				l.Release()
				pass(10 * time.Millisecond)
			}
			if failed > 150 {
				t.Errorf("policy %d: %d of 3000 clients fail at the broken backend", policy, failed)
			}
		})
	}
}

func TestRuleIsOffWithoutPacing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startedRig(t, 2, Options{Policy: RoundRobin, Unpaced: true})
		r.restart(time.Second)
		wants(t, "clients of a failing backend", []int{r.stream(4*time.Second, webSocket, closesEarly)}, 20)
	})
}

func TestAvoidanceNamesItsCause(t *testing.T) {
	for want, provoke := range map[cause]func(*rig){
		serverError: func(r *rig) { r.stream(3*time.Second, Request{}, responds(http.StatusBadGateway)) },
		earlyClose: func(r *rig) {
			r.restart(time.Second)
			r.stream(3*time.Second, webSocket, closesEarly)
		},
		crashLoop: func(r *rig) {
			for range 3 {
				r.restart(time.Second)
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := startedRig(t, 2, Options{Policy: LeastConnections})
			provoke(r)
			if got, other := r.Endpoints()[0].Avoidance(), r.Endpoints()[1].Avoidance(); got != explanations[want] || other != "" {
				t.Errorf("got %q and %q, want only %q", got, other, explanations[want])
			}
			pass(maxPause)
			if got := r.Endpoints()[0].Avoidance(); got != "" {
				t.Errorf("after the longest pause: %q", got)
			}
		})
	}
}

func TestWebSocketsSpreadAfterAllBackendsHaveFailedTheirClients(t *testing.T) {
	for _, fails := range []reply{responds(http.StatusServiceUnavailable), closesEarly} {
		for _, c := range []struct{ quiet, gap time.Duration }{{0, 0}, {0, 300 * time.Millisecond}, {3 * time.Second, 0}} {
			synctest.Test(t, func(t *testing.T) {
				r := startedRig(t, 3, Options{Policy: LeastConnections})
				ready := time.Now().Add(3*time.Second + c.quiet)
				for served := 0; served < 60; pass(time.Second / 60) {
					if left := time.Until(ready); left > 0 && left < c.quiet {
						continue
					}
					l := r.connect(webSocket)
					if time.Since(ready) < time.Duration(l.Backend().Index)*c.gap {
						fails(l)
						l.Release()
					} else if serves(l) {
						served++
					}
				}
				if loads := r.loads(); slices.Max(loads) > 25 {
					t.Errorf("%+v: the backends have %v clients", c, loads)
				}
			})
		}
	}
}

func TestTCPClientsSpreadAfterAllBackendsRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{Policy: LeastConnections})
		r.Backends()[0].Opaque, r.Backends()[1].Opaque = true, true
		r.Start()
		r.stop(0)
		r.stop(1)
		r.seconds(8, func() { r.openWebSockets(1) })
		r.off[1].Store(false)
		r.openWebSockets(1)
		pass(300 * time.Millisecond)
		r.off[0].Store(false)
		pass(2 * fastInterval)
		r.openWebSockets(59)
		wants(t, "connections", r.loads(), 30, 30)
	})
}

// awaitBackend connects a long-lived client that is willing to wait, and returns for how long it has.
func (r *rig) awaitBackend(ctx context.Context, request Request, patience time.Duration) (time.Duration, error) {
	l, began := r.NewLease(request), time.Now()
	for {
		if err := l.AcquireContext(ctx, runclock.Now().Add(patience)); err != nil {
			return 0, err
		}
		if !r.off[l.Backend().Index].Load() {
			l.Connected(0)
			return time.Since(began), nil
		}
		l.Fail(&net.OpError{Op: "dial", Err: errOff})
	}
}

func TestWaitingClientsSpreadAfterAnOutageOfAll(t *testing.T) {
	const outage, never = 2 * time.Second, time.Hour
	for name, c := range map[string]struct {
		gap, patience time.Duration
		want          []int
		wantWait      time.Duration
	}{
		"at one moment":    {0, 10 * time.Second, []int{20, 20, 20}, outage + fastInterval},
		"one by one":       {500 * time.Millisecond, 10 * time.Second, []int{20, 20, 20}, outage + time.Second + fastInterval},
		"only one returns": {never, 10 * time.Second, []int{60, 0, 0}, outage + stormTime + 2*fastInterval},
		"little time left": {never, 2500 * time.Millisecond, []int{60, 0, 0}, 2500 * time.Millisecond},
	} {
		for _, policy := range []Policy{RoundRobin, LeastConnections} {
			for _, isHandover := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					o := Options{Policy: policy}
					if !isHandover {
						o.RetryDuration = c.patience
					}
					r := startedRig(t, 3, o)
					for i := range 3 {
						r.crash(i)
						defer time.AfterFunc(outage+time.Duration(i)*c.gap, func() { r.off[i].Store(false) }).Stop()
					}
					var clients sync.WaitGroup
					for range 60 {
						clients.Go(func() {
							waited, err := r.awaitBackend(t.Context(), Request{Framed: true, HealthyOnly: isHandover}, c.patience)
							if err != nil || waited > c.wantWait {
								t.Errorf("%s, handover %v: a client has waited %v: %v", name, isHandover, waited, err)
							}
						})
					}
					clients.Wait()
					wants(t, fmt.Sprint(name, ", handover ", isHandover), r.loads(), c.want...)
				})
			}
		}
	}
}

func TestHeldClientsDoNotWaitForALongDeadBackend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const outage, patience = 2 * time.Second, 10 * time.Second
		r := startedRig(t, 2, Options{Policy: LeastConnections, RetryDuration: patience})
		r.crash(1)
		pass(time.Hour)
		r.crash(0)
		defer time.AfterFunc(outage, func() { r.off[0].Store(false) }).Stop()
		if waited, err := r.awaitBackend(t.Context(), webSocket, patience); err != nil || waited > outage+fastInterval {
			t.Errorf("the client has waited %v for an outage of %v: %v", waited, outage, err)
		}
	})
}
