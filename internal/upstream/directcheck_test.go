package upstream

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// loseBackend has a client find the only backend down while no peer offers it, and waits until the probes back off.
func (r *relayRig) loseBackend(t *testing.T) {
	r.peers.members = nil
	r.setCutOff(true)
	r.wantPath(t, errOff.Error())
	time.Sleep(10*time.Second + routeInterval/2)
	synctest.Wait()
}

func TestRestartedBackendIsNotRelayed(t *testing.T) {
	for name, request := range map[string]Request{"any client": {}, "a handover": {HealthyOnly: true}} {
		for _, o := range []Options{{}, {ActiveChecks: true}, {Policy: Hash}} {
			withRelays(t, 1, o, func(t *testing.T, r *relayRig) {
				r.loseBackend(t)
				r.setCutOff(false)
				r.peers.members = []string{"a"} // it has noticed first
				if _, path := r.serve(request); path != "direct" {
					t.Errorf("%s with %+v: got %s", name, o, path)
				}
			})
		}
	}
}

func TestTimeoutIsNoEvidenceForARelay(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		r.loseBackend(t)
		l := r.NewLease(Request{})
		defer l.Release()
		if err := l.Acquire(); err != nil {
			t.Fatal(err)
		}
		r.setCutOff(false)
		r.peers.members = []string{"a"}
		l.Fail(os.ErrDeadlineExceeded)
		if err := l.AcquireContext(t.Context(), time.Time{}); err != nil || l.Endpoint().IsRelayed() {
			t.Errorf("got a relay, or %v", err)
		}
	})
}

func TestSilentPathDelaysOnlyTheFirstRelays(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		r.loseBackend(t)
		r.backends[0].Probe = func(ctx context.Context, _ netip.AddrPort) error {
			<-ctx.Done()
			return ctx.Err()
		}
		r.peers.members = []string{"a"}
		for _, want := range []time.Duration{retestTime, 0} {
			l, began := r.NewLease(Request{}), time.Now()
			if err := l.AcquireContext(t.Context(), time.Time{}); err != nil || !l.Endpoint().IsRelayed() || time.Since(began) != want {
				t.Fatalf("got %v after %v, want a relay after %v", err, time.Since(began), want)
			}
			l.Connected(0)
			l.Release()
			time.Sleep(time.Second)
		}
	})
}

func TestRelayedClientsAreCountedAfterTheRelayHasEnded(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		r.setCutOff(true)
		e, l := r.wantPath(t, "a"), r.NewLease(Request{})
		l.AcquireAt(e)
		r.setCutOff(false)
		for range 2 * retiredRouteTTL / time.Second {
			time.Sleep(time.Second)
			r.RelayStatus()
		}
		s, via := r.RelayStatus(), []netip.AddrPort{e.relay.Via}
		if !s.Since.IsZero() || s.Clients[via[0]] != 1 || r.backends[0].Relayed()[e.Addr].Clients != 1 || !CanGoDirect(holder{&l}, via) {
			t.Errorf("got %+v and %+v", s, r.backends[0].Relayed())
		}
		l.Release()
		if s := r.RelayStatus(); s.Clients != nil || r.backends[0].Relayed() != nil {
			t.Errorf("after the client has left: %+v and %+v", s, r.backends[0].Relayed())
		}
	})
}

func TestRelayOutlastsTheDrainOfTheOnlyKnownAddress(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		stale := netip.MustParseAddrPort("10.0.0.9:80") // the peers offer 10.0.0.1
		b := r.backends[0]
		b.Addrs = func() []netip.AddrPort { return []netip.AddrPort{stale} }
		r.refresh()
		r.setCutOff(true)
		r.wantPath(t, "a")
		b.SetDrains(Drains{stale: {}})
		time.Sleep(2 * maxHoldDown)
		r.RelayStatus()
		time.Sleep(2 * maxHoldDown)
		r.wantPath(t, "a")
		b.SetDrained(true)
		if l := r.NewLease(Request{}); !errors.Is(l.Acquire(), ErrDrained) {
			t.Errorf("a drained backend is relayed to: %v", l.Err())
		}
	})
}
