package upstream

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const slowStart = 10 * time.Second

// burst sends n clients at one moment, which leave at once, and returns how many each backend gets.
func (r *rig) burst(n int, request Request) []int {
	got := make([]int, len(r.off))
	for range n {
		backend, _ := r.visit(request, serves)
		got[backend]++
	}
	return got
}

// wantShares checks that a burst of requests is split by the given weights, within six standard deviations.
func (r *rig) wantShares(t *testing.T, when string, weights ...float64) {
	t.Helper()
	const n = 3000
	got, sum := r.burst(n, Request{}), 0.0
	for _, w := range weights {
		sum += w
	}
	for i, w := range weights {
		if want := n * w / sum; math.Abs(float64(got[i])-want) > 6*math.Sqrt(want) {
			t.Errorf("%s: the backends get %v requests, want the proportions %v", when, got, weights)
			return
		}
	}
}

func TestShareOfRequestsGrowsInASlowStart(t *testing.T) {
	for name, begin := range map[string]func(*rig){
		"restart": func(r *rig) { r.restart(4 * time.Second) },
		"undrain": func(r *rig) {
			r.Backends()[0].SetDrained(true)
			r.Backends()[0].SetDrained(false)
		},
	} {
		for _, policy := range []Policy{RoundRobin, LeastConnections} {
			for _, backends := range []int{4, minIndexed} {
				t.Run(fmt.Sprint(name, ", policy ", policy, ", ", backends), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						others := slices.Repeat([]int{1}, backends-3)
						r := startedRig(t, backends, Options{Policy: policy, SlowStart: slowStart, Weights: append([]int{4, 2, 0}, others...)})
						r.Backends()[0].HTTP = true
						begin(r)
						for _, warmth := range []float64{minWarmth, 0.5, 1} {
							r.wantShares(t, fmt.Sprint("at ", warmth), append([]float64{4 * warmth, 2, 0}, slices.Repeat([]float64{1}, len(others))...)...)
							if got := r.Backends()[0].IsInSlowStart(netip.AddrPort{}); got != (warmth < 1) {
								t.Errorf("at %v, a slow start is reported: %v", warmth, got)
							}
							pass(slowStart / 2)
						}
					})
				})
			}
		}
	}
}

func TestSlowStartLimitsRequestsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startedRig(t, 2, Options{Policy: LeastConnections, SlowStart: slowStart})
		r.restart(4 * time.Second)
		pass(slowStart / 4)
		for range 100 {
			r.connect(Request{})
		}
		if got := r.loads(); got[0] < 19 || got[0] > 22 {
			t.Errorf("the backends have %v requests in flight, want about 20 and 80", got)
		}
	})
}

func TestWebSocketsSpreadEvenlyBesideRequestsInASlowStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startedRig(t, 3, Options{Policy: RoundRobin, SlowStart: slowStart})
		r.restart(4 * time.Second)
		got := make([]int, 3)
		for range 60 {
			r.burst(9, Request{})
			backend, _ := r.visit(webSocket, serves)
			got[backend]++
		}
		if slices.Max(got) > 21 {
			t.Errorf("the backends get %v WebSockets", got)
		}
	})
}

func TestWhomASlowStartLeavesAlone(t *testing.T) {
	for name, c := range map[string]struct {
		options  Options
		isPinned bool
		want     int
	}{
		"it is off":     {Options{Policy: RoundRobin}, false, 50},
		"a standby":     {Options{Policy: InOrder, SlowStart: slowStart}, false, 100},
		"a backup":      {Options{Policy: RoundRobin, SlowStart: slowStart, Weights: []int{1, 0}}, false, 100},
		"a sticky user": {Options{Policy: Hash, SlowStart: slowStart, Sticky: Sticky{Cookie: "id"}}, true, 100},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, request := startedRig(t, 2, c.options), Request{}
			if r.restart(4 * time.Second); c.isPinned {
				request.Pin = r.Endpoints()[0].id
			}
			if got := r.burst(100, request)[0]; got < c.want {
				t.Errorf("%s: the returned backend gets %d of 100 requests, want %d", name, got, c.want)
			}
		})
	}
}

func TestWarmingBackendTakesRequestsThatHaveNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startedRig(t, 2, Options{Policy: RoundRobin, SlowStart: slowStart, Maximum: 10})
		r.restart(4 * time.Second)
		for range 20 {
			r.connect(Request{})
		}
		wants(t, "requests in flight", r.loads(), 10, 10)
	})
}
