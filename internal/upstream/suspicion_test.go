package upstream

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

const testConnectTimeout = 10 * time.Second

var errUnanswered = &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}

// A silentRig is a started pool whose backends can drop the SYNs of probes.
type silentRig struct {
	*rig
	drops [3]atomic.Bool
}

func newSilentRig(t *testing.T, o Options) *silentRig {
	r := &silentRig{rig: new(rig)}
	var backends []*Backend
	for i := range r.drops {
		backends = append(backends, &Backend{
			URI: strconv.Itoa(i), Addrs: looptest.Addrs(fmt.Sprintf("10.0.0.%d:80", i+1)),
			Probe: func(ctx context.Context, _ netip.AddrPort) error {
				if !r.drops[i].Load() {
					return nil
				}
				<-ctx.Done()
				return errUnanswered
			},
		})
	}
	r.Pool = New(backends, o, discard)
	r.SetConnectTimeout(testConnectTimeout)
	r.Start()
	t.Cleanup(r.Stop)
	synctest.Wait()
	return r
}

func neverHeard(netip.AddrPort) time.Duration { return math.MaxInt64 }

// acquire returns a lease that is about to connect.
func (r *silentRig) acquire(t *testing.T, request Request) *Lease {
	t.Helper()
	l := r.NewLease(request)
	if err := l.Acquire(); err != nil {
		t.Fatal(err)
	}
	return &l
}

// connectEachSecond has clients get through to e for that long.
func (r *silentRig) connectEachSecond(e *Endpoint, d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		l := r.NewLease(Request{})
		l.AcquireAt(e)
		l.Connected(0)
		l.Release()
	}
}

// forEachStickyClient runs test for a client with a pin and for one with a key, with and without handover.
func forEachStickyClient(t *testing.T, test func(t *testing.T, r *silentRig, own *Endpoint, request Request)) {
	for _, hasPin := range []bool{true, false} {
		for _, handover := range []bool{false, true} {
			t.Run(fmt.Sprintf("pin %v, handover %v", hasPin, handover), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newSilentRig(t, Options{Policy: Hash})
					l := r.acquire(t, Request{Key: 1})
					l.Release()
					request := Request{Key: 1, HealthyOnly: handover}
					if hasPin {
						request.Key, request.Pin = 2, l.Endpoint().id
					}
					test(t, r, l.Endpoint(), request)
				})
			})
		}
	}
}

func TestStickyClientsLeaveASilentHostAfterTheConnectTimeout(t *testing.T) {
	forEachStickyClient(t, func(t *testing.T, r *silentRig, own *Endpoint, request Request) {
		r.drops[own.Backend.Index].Store(true)
		r.MarkDownIfSilent(t.Context(), own, neverHeard)
		if own.InRotation() {
			t.Fatal("the endpoint is still up")
		}
		for waited := confirmTimeout; waited < 2*testConnectTimeout; waited += time.Second {
			stays := r.acquire(t, request).Endpoint() == own
			if stays != (waited < testConnectTimeout) || r.ShouldFailOver(own) == stays {
				t.Errorf("after %v, the client stays: %v; the endpoint is replaced: %v", waited, stays, r.ShouldFailOver(own))
			}
			time.Sleep(time.Second)
		}
	})
}

func TestFailedConnectEndsASuspicion(t *testing.T) {
	for _, err := range []error{errOff, errUnanswered} {
		forEachStickyClient(t, func(t *testing.T, r *silentRig, own *Endpoint, request Request) {
			r.drops[own.Backend.Index].Store(true)
			r.MarkDownIfSilent(t.Context(), own, neverHeard)
			l := r.acquire(t, request)
			if l.Fail(err); l.Acquire() != nil || l.Endpoint() == own || r.acquire(t, request).Endpoint() == own {
				t.Errorf("after %q, the client has not moved", err)
			}
		})
	}
}

// The other endpoints return first, while the probe of the client's own still waits for a retransmission.
func TestStickyClientsStayWhileAllAreSilent(t *testing.T) {
	forEachStickyClient(t, func(t *testing.T, r *silentRig, own *Endpoint, request Request) {
		for i := range r.drops {
			r.drops[i].Store(true)
		}
		l := r.acquire(t, request)
		go r.MarkDownIfSilent(t.Context(), own, neverHeard)
		time.Sleep(time.Second)
		if l.Fail(errUnanswered); l.Acquire() == nil {
			t.Errorf("the client went on to %v", l.Endpoint().Addr)
		}
		time.Sleep(testConnectTimeout + 5*time.Second)
		for i := range r.drops {
			r.drops[i].Store(false)
		}
		if err := r.Endpoints()[(own.Backend.Index+1)%3].Recheck(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if got := r.acquire(t, request).Endpoint(); got != own {
				t.Fatalf("after the outage, the client of %v got %v", own.Addr, got.Addr)
			}
			time.Sleep(retestTime)
		}
	})
}

func TestTimeoutAtAnOverloadedEndpointMovesNoSession(t *testing.T) {
	forEachStickyClient(t, func(t *testing.T, r *silentRig, own *Endpoint, request Request) {
		l := r.acquire(t, request)
		for attempt := range 2 {
			r.connectEachSecond(own, testConnectTimeout)
			l.Fail(errUnanswered)
			err := l.Acquire()
			if triesAgain := attempt == 0 || request.HealthyOnly; (err == nil) != triesAgain || l.Endpoint() != own || !own.InRotation() {
				t.Fatalf("after attempt %d: %v at %v; in rotation: %v", attempt, err, l.Endpoint().Addr, own.InRotation())
			}
		}
	})
}

func TestTimeoutMarksDownUnlessOthersStillConnect(t *testing.T) {
	for connectsFor, wantUp := range map[time.Duration]bool{time.Second: false, testConnectTimeout: true} {
		synctest.Test(t, func(t *testing.T) {
			r := newSilentRig(t, Options{})
			r.drops[0].Store(true)
			l := r.acquire(t, Request{})
			first := l.Endpoint()
			r.connectEachSecond(first, connectsFor)
			time.Sleep(testConnectTimeout - connectsFor)
			if l.Fail(errUnanswered); l.Acquire() != nil || l.Endpoint() == first || first.InRotation() != wantUp {
				t.Errorf("others connect for %v: the client got %v; in rotation: %v", connectsFor, l.Endpoint().Addr, first.InRotation())
			}
		})
	}
}

func TestProbeThatLosesToClientsIsInconclusive(t *testing.T) {
	for _, active := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newSilentRig(t, Options{ActiveChecks: active})
			e := r.Endpoints()[0]
			r.drops[0].Store(true)
			go r.MarkDownIfSilent(t.Context(), e, neverHeard)
			go e.Recheck(t.Context())
			go func() {
				if failures, err := e.Backend.Check(t.Context(), defaultProbeTimeout); err != nil || len(failures) > 0 {
					t.Errorf("doctor: %v, %v", failures, err)
				}
			}()
			r.connectEachSecond(e, 3*defaultProbeTimeout)
			if failed := e.Summary().Probes[0]; failed > 0 || !e.Up() {
				t.Errorf("active checks %v: %d probes count as failed; up: %v", active, failed, e.Up())
			}
		})
	}
}

func TestHostThatAcknowledgesIsNotSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSilentRig(t, Options{})
		e, ackAt := r.Endpoints()[0], time.Now().Add(time.Second)
		r.drops[0].Store(true)
		r.MarkDownIfSilent(t.Context(), e, func(addr netip.AddrPort) time.Duration {
			if time.Now().Before(ackAt) {
				return neverHeard(addr)
			}
			return time.Since(ackAt)
		})
		if !e.Up() {
			t.Error("an acknowledgment during the probe has not counted")
		}
	})
}
