package upstream

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

const holdTime = 5 * time.Second

// dial connects a client whose own wait would end after a second. A backend that is off fails it with err.
func (r *rig) dial(ctx context.Context, err error) (dials int, took time.Duration, _ error) {
	l, began := r.NewLease(Request{}), time.Now()
	defer l.Release()
	_, err = l.Connect(ctx, began.Add(time.Second), func(_ context.Context, l *Lease) (net.Conn, error) {
		if dials++; r.off[l.Backend().Index].Load() {
			return nil, err
		}
		return nil, nil
	})
	return dials, time.Since(began), err
}

func stoppedRig(t *testing.T, n int, o Options) *rig {
	o.RetryDuration = holdTime
	r := newRig(t, n, o)
	for i := range n {
		r.stop(i)
	}
	r.Start()
	synctest.Wait()
	return r
}

func TestClientIsHeldUntilABackendListens(t *testing.T) {
	for policy := range Hash + 1 {
		for _, o := range []Options{{}, {ActiveChecks: true}, {ActiveChecks: true, RefuseUnhealthy: true}, {Maximum: 1}} {
			for _, backends := range []int{1, 3} {
				synctest.Test(t, func(t *testing.T) {
					o.Policy = policy
					r := stoppedRig(t, backends, o)
					if dials, took, err := r.dial(t.Context(), errOff); err == nil || took != holdTime || dials > backends {
						t.Errorf("%+v: %v after %v and %d dials, want an error after %v", o, err, took, dials, holdTime)
					}
					const outage = 2100 * time.Millisecond
					time.AfterFunc(outage, func() { r.off[backends-1].Store(false) })
					if _, took, err := r.dial(t.Context(), errOff); err != nil || took > outage+fastInterval {
						t.Errorf("%+v: %v after %v, want a connection", o, err, took)
					}
				})
			}
		}
	}
}

func TestHeldClientWaitsUntilABackendThatListensHasPassedItsChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := stoppedRig(t, 1, Options{ActiveChecks: true, RefuseUnhealthy: true, ProbePasses: 2, ProbeInterval: 500 * time.Millisecond})
		time.AfterFunc(time.Second, func() { r.off[0].Store(false) })
		if _, took, err := r.dial(t.Context(), errOff); err != nil {
			t.Errorf("got %v after %v", err, took)
		}
	})
}

func TestHeldClientsKeepWaitingAtTheRateLimitOfABackendThatIsStillDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := stoppedRig(t, 1, Options{ActiveChecks: true, ProbePasses: 3, Rate: 5})
		var clients sync.WaitGroup
		for range 5 {
			clients.Go(func() {
				if _, took, err := r.dial(t.Context(), errOff); err != nil {
					t.Errorf("got %v after %v", err, took)
				}
			})
			pass(300 * time.Millisecond)
		}
		r.off[0].Store(false)
		clients.Wait()
	})
}

func TestHoldEndsWithTheRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, _, err := stoppedRig(t, 2, Options{}).dial(t.Context(), errOff); !errors.Is(err, errOff) {
			t.Errorf("got %v", err)
		}
	})
}

func TestOtherFailuresAreNotHeld(t *testing.T) {
	for _, failure := range []error{io.ErrUnexpectedEOF, errSilent, ErrDrained} {
		synctest.Test(t, func(t *testing.T) {
			r := stoppedRig(t, 1, Options{})
			r.Backends()[0].SetDrained(errors.Is(failure, ErrDrained))
			if _, took, err := r.dial(t.Context(), failure); !errors.Is(err, failure) || took != 0 {
				t.Errorf("got %v after %v, want %v at once", err, took, failure)
			}
		})
	}
}

func TestClientIsHeldWhileTheNameHasNoAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isListed atomic.Bool
		addrs := func() []netip.AddrPort {
			if isListed.Load() {
				return looptest.Addrs("10.0.0.1:80")()
			}
			return nil
		}
		r := &rig{Pool: New([]*Backend{{Addrs: addrs}}, Options{RetryDuration: holdTime}, discard), off: make([]atomic.Bool, 1)}
		if _, took, err := r.dial(t.Context(), errOff); !errors.Is(err, outage.ErrUnknownName) || took != holdTime {
			t.Errorf("got %v after %v", err, took)
		}
		time.AfterFunc(2*time.Second, func() { isListed.Store(true) })
		if _, took, err := r.dial(t.Context(), errOff); err != nil {
			t.Errorf("got %v after %v", err, took)
		}
	})
}

func TestClientOnHoldFollowsAReload(t *testing.T) {
	for _, c := range []struct {
		backends int
		duration time.Duration
		wantErr  error
		wantTook time.Duration
	}{{1, time.Minute, errOff, holdTime}, {1, 0, errOff, time.Second}, {2, holdTime, nil, time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			r := stoppedRig(t, 1, Options{Accepts: []string{"a"}})
			next := newRig(t, c.backends, Options{Accepts: []string{"a"}, RetryDuration: c.duration, State: r.State})
			next.stop(0)
			time.AfterFunc(time.Second, next.Activate)
			early := &rig{Pool: r.Pool, off: next.off}
			if _, took, err := early.dial(t.Context(), errOff); !errors.Is(err, c.wantErr) || took != c.wantTook {
				t.Errorf("%+v: got %v after %v", c, err, took)
			}
		})
	}
}

func TestClientsOnHoldAreBoundedAndLeave(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		r := stoppedRig(t, 1, Options{})
		ctx, leave := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for range maxOnHold {
			clients.Go(func() { _, _, _ = r.dial(ctx, errOff) })
		}
		synctest.Wait()
		if _, took, err := r.dial(ctx, errOff); !errors.Is(err, errOff) || took != 0 || r.Waiting() != maxOnHold {
			t.Errorf("beside %d clients on hold, another got %v after %v", r.Waiting(), err, took)
		}
		leave()
		if clients.Wait(); r.Usage() != (Usage{}) {
			t.Errorf("%+v remain", r.Usage())
		}
	})
}
