package upstream

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

func TestClientOfAFailedAddressWaitsForTheLookup(t *testing.T) {
	before, after := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	for name, c := range map[string]struct {
		answer netip.Addr
		delay  time.Duration
		served bool
		waits  time.Duration
	}{
		"moved":      {after, time.Millisecond, true, time.Millisecond},
		"down":       {before, time.Millisecond, false, time.Millisecond},
		"silent DNS": {after, time.Minute, false, resolver.Grace},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked atomic.Bool
				names := &resolver.Resolver{System: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
					if !asked.Swap(true) {
						return []netip.Addr{before}, nil
					}
					select {
					case <-ctx.Done():
					case <-time.After(c.delay):
					}
					return []netip.Addr{c.answer}, ctx.Err()
				}}
				defer names.Stop()
				held := names.Hold("backend")
				addrs := func() []netip.AddrPort { return []netip.AddrPort{netip.AddrPortFrom(held.Addrs()[0], 80)} }
				p := New([]*Backend{{URI: "tcp://backend:80", Addrs: addrs}}, Options{Resolver: names}, slog.New(slog.DiscardHandler))
				defer p.Stop()
				<-time.After(5 * time.Second)

				l, began := p.NewLease(Request{}), time.Now()
				defer l.Release()
				if err := l.Acquire(); err != nil {
					t.Fatal(err)
				}
				l.Fail(syscall.ECONNREFUSED)
				err := l.AcquireContext(t.Context(), time.Time{})
				if c.served && (err != nil || l.Endpoint().Addr.Addr() != after) || !c.served && !errors.Is(err, syscall.ECONNREFUSED) || time.Since(began) != c.waits {
					t.Errorf("after %v: %v at %v", time.Since(began), err, l.Endpoint().Addr)
				}
			})
		})
	}
}

func TestFailedHealthCheckLooksTheNameUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, after := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
		answer := make(chan netip.Addr, 1)
		answer <- before
		names := &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) {
			select {
			case first := <-answer:
				return []netip.Addr{first}, nil
			default:
				return []netip.Addr{after}, nil
			}
		}}
		defer names.Stop()
		held := names.Hold("backend")
		<-time.After(time.Second) // the least time between two lookups
		p := New([]*Backend{{
			URI:   "http://backend:80",
			Addrs: func() []netip.AddrPort { return []netip.AddrPort{netip.AddrPortFrom(held.Addrs()[0], 80)} },
			Probe: func(context.Context, netip.AddrPort) error { return BadResponse("404") },
		}}, Options{Resolver: names, ActiveChecks: true}, slog.New(slog.DiscardHandler))
		p.Activate()
		p.Start()
		defer p.Stop()
		<-time.After(time.Second)
		if got := held.Addrs()[0]; got != after {
			t.Errorf("the name still has %v", got)
		}
	})
}
