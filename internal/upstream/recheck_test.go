package upstream

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRecheckIgnoresTheBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{})
		r.Start()
		b := r.Backends()[0]
		r.off[0].Store(true)
		if err := b.Recheck(t.Context()); !errors.Is(err, errOff) || b.Up() {
			t.Errorf("stopped: %v, up: %v", err, b.Up())
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		r.off[0].Store(false)
		if at := r.comes(0); at != 1 {
			t.Fatalf("during the backoff, a client reaches backend %d", at)
		}
		if err := b.Recheck(t.Context()); err != nil || !b.Up() {
			t.Errorf("restarted: %v, up: %v", err, b.Up())
		}
		if at := r.comes(0); at != 0 {
			t.Errorf("a client reaches backend %d", at)
		}
	})
}

// A probe that hangs delays Recheck only until its context ends, and its timeout does not undo a later success.
func TestRecheckOvertakesAHangingProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{})
		b := r.Backends()[0]
		var probes atomic.Int32
		b.Probe = func(ctx context.Context, _ netip.AddrPort) error {
			if probes.Add(1) == 1 {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		r.Start()
		b.Refused(errOff)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Recheck(ctx); !errors.Is(err, ErrNoResponse) {
			t.Errorf("hanging: %v", err)
		}
		if err := b.Recheck(t.Context()); err != nil {
			t.Errorf("restarted: %v", err)
		}
		time.Sleep(defaultProbeTimeout - time.Second)
		synctest.Wait()
		if !b.Up() || r.comes(0) != 0 {
			t.Error("the earlier probe has marked the backend down")
		}
	})
}
