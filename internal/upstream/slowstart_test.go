package upstream

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// undrain gives the first backend a slow start.
func (r *rig) undrain() {
	r.Backends()[0].SetDrained(true)
	r.Backends()[0].SetDrained(false)
}

// A Redis that is still loading its data listens, and rejects each of its short connections.
func TestShortConnectionsGetASlowStart(t *testing.T) {
	for _, policy := range []Policy{RoundRobin, LeastConnections} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 2, Options{Policy: policy})
			shares := func() []int {
				got := make([]int, 2)
				for range 420 {
					l := r.connect(Request{Framed: true})
					got[l.Backend().Index]++
					l.Release()
				}
				return got
			}
			r.undrain()
			wants(t, "at first", shares(), 20, 400)
			pass(slowStartTime)
			if got := shares(); got[0] < 200 {
				t.Errorf("after the slow start, the backends get %v", got)
			}
		})
	}
}

func TestOnlyRequestsGetASlowStart(t *testing.T) {
	for _, c := range []struct {
		name            string
		framed, unpaced bool
		prepare         func(*Lease)
		isSlow          bool
	}{
		{"request", false, false, func(*Lease) {}, true},
		{"forward authentication", false, false, func(l *Lease) { l.Admission().ExpectSubrequest(netip.IPv6Loopback()) }, true},
		{"WebSocket of an http.proxy", false, false, func(l *Lease) { l.Admission().ExpectHandshake(netip.IPv6Loopback()) }, false},
		{"client of a proxy", true, false, func(*Lease) {}, false},
		{"client of a proxy without pacing", true, true, func(*Lease) {}, true},
	} {
		for _, policy := range []Policy{RoundRobin, LeastConnections} {
			synctest.Test(t, func(t *testing.T) {
				r, got := newRig(t, 2, Options{Policy: policy, Unpaced: c.unpaced}), make([]int, 2)
				r.undrain()
				for range 420 {
					l := r.NewLease(Request{Framed: c.framed})
					c.prepare(&l)
					if err := l.Acquire(); err != nil {
						t.Fatal(err)
					}
					l.Responded(101)
					got[l.Backend().Index]++
				}
				if c.isSlow {
					wants(t, c.name, got, 20, 400)
				} else {
					wants(t, c.name, got, 210, 210)
				}
			})
		}
	}
}

func TestSlowStartOfRequestsLeavesTheWebSocketsOfTheirPoolAlone(t *testing.T) {
	for _, backends := range []int{3, minIndexed} {
		for _, requestsEach := range []int{1, 2, 3, 50} {
			synctest.Test(t, func(t *testing.T) {
				r, got := newRig(t, backends, Options{Policy: RoundRobin}), make([]int, backends)
				r.undrain()
				for range 20 * backends {
					r.shares(requestsEach)
					got[r.connect(Request{Framed: true}).Backend().Index]++
				}
				wants(t, "WebSockets among requests", got, 20, 20, 20)
			})
		}
	}
}

func TestOneRequestInASlowStartCostsNoLaterWebSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{Policy: RoundRobin})
		r.undrain()
		r.connect(Request{}).Release()
		pass(time.Hour)
		r.openWebSockets(20)
		wants(t, "an hour later", r.loads(), 10, 10)
	})
}
