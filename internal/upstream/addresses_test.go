package upstream

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A backend that listens on one address of its name alone is well, and clients find that one.
func TestBackEndAtOneOfItsAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		off := netip.MustParseAddrPort("127.0.0.1:80")
		refuses := func(_ context.Context, at netip.AddrPort) error {
			if at == off {
				return errors.New("refused")
			}
			return nil
		}
		b := &Backend{Addrs: looptest.Addrs("127.0.0.1:80", "[::1]:80"), Probe: refuses}
		s := New([]*Backend{b}, Options{}, discard)
		s.Start()
		defer s.Stop()
		failed := 0
		for range 100 {
			l := s.NewLease(Request{})
			for l.Acquire() == nil && refuses(t.Context(), l.Endpoint().Addr) != nil {
				l.Fail(errors.New("refused"))
				failed++
			}
			l.Connected(0)
			l.Release()
			time.Sleep(time.Second)
		}
		if f := b.Summary(); !f.Up || f.Probes[0] > 0 || failed != 1 {
			t.Errorf("%d clients were refused; %+v", failed, f)
		}
	})
}
