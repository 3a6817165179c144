package upstream

import (
	"errors"
	"io"
	"net/netip"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// fakePeers offer all backends of a rig through each of the members, in that order.
type fakePeers struct {
	members []string
	asked   atomic.Int64
}

func (f *fakePeers) Offer() bool { return len(f.members) > 0 }

func (f *fakePeers) Routes(b *Backend) (routes []Route) {
	f.asked.Add(1)
	for _, m := range f.members {
		routes = append(routes, Route{Member: m, Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(b.Index + 1)}), 80)})
	}
	return routes
}

type relayRig struct {
	*rig
	peers  fakePeers
	broken []string // members whose relays fail
}

func withRelays(t *testing.T, backends int, o Options, test func(*testing.T, *relayRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &relayRig{rig: newRig(t, backends, o), peers: fakePeers{members: []string{"a", "b"}}}
		r.SetPeers(&r.peers)
		r.Start()
		test(t, r)
	})
}

func (r *relayRig) setCutOff(off bool) {
	for i := range r.off {
		r.off[i].Store(off)
	}
}

// serve returns the endpoint of a client, and "direct", the member that relays it, or its error.
func (r *relayRig) serve(request Request) (*Endpoint, string) {
	l := r.NewLease(request)
	defer l.Release()
	for {
		err := l.Acquire()
		if errors.Is(err, ErrBusy) {
			synctest.Wait() // for the check of the direct path
			err = l.Acquire()
		}
		switch e := l.Endpoint(); {
		case err != nil:
			return nil, err.Error()
		case e.IsRelayed() && slices.Contains(r.broken, e.relay.Member):
			l.Fail(ErrRelay)
		case e.IsRelayed():
			l.Connected(0)
			return e, e.relay.Member
		case r.off[e.Backend.Index].Load():
			l.FailHandshake(errOff)
		default:
			l.Connected(0)
			return e, "direct"
		}
	}
}

func (r *relayRig) wantPath(t *testing.T, want string) *Endpoint {
	t.Helper()
	e, got := r.serve(Request{})
	if got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	return e
}

func TestPoolWithABackendRelaysNothing(t *testing.T) {
	withRelays(t, 2, Options{}, func(t *testing.T, r *relayRig) {
		r.off[0].Store(true)
		r.wantPath(t, "direct")
		synctest.Wait()
		allocs := testkit.AllocsPerRun(100, func() { r.serve(Request{}) })
		if r.RelayStatus(); allocs > 0 || r.peers.asked.Load() > 0 {
			t.Errorf("%v allocations, and %d lookups of routes", allocs, r.peers.asked.Load())
		}
	})
}

func TestRelayKeepsStickyClientsOnTheirBackend(t *testing.T) {
	withRelays(t, 4, Options{Policy: Hash}, func(t *testing.T, r *relayRig) {
		var homes []*Endpoint
		for key := range uint64(50) {
			e, _ := r.serve(Request{Key: key})
			homes = append(homes, e)
		}
		r.setCutOff(true)
		for key, home := range homes {
			for _, request := range []Request{{Key: uint64(key)}, {Pin: home.id}} {
				if e, path := r.serve(request); path != "a" || e.Addr != home.Addr {
					t.Fatalf("%+v has left %v: %s", request, home.Addr, path)
				}
			}
		}
	})
}

func TestRelayFallsBackToTheNextPeerAndThenToTheUsualError(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		r.setCutOff(true)
		r.broken = []string{"a"}
		r.wantPath(t, "b")
		r.broken = []string{"a", "b"}
		r.wantPath(t, errOff.Error())
		if got := r.RelayStatus().Failures; got != 1+relayAttempts {
			t.Errorf("%d failed relays", got)
		}
		r.broken = nil
		time.Sleep(refusalPenalty)
		r.wantPath(t, "a")
		r.peers.members = nil
		time.Sleep(routeInterval)
		r.wantPath(t, errOff.Error())
		r.setCutOff(false)
		r.wantPath(t, "direct")
	})
}

func TestRelayOutlastsAFlappingPath(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		r.setCutOff(true)
		relayed := r.wantPath(t, "a")
		time.Sleep(maxHoldDown)
		for second := range 60 {
			r.setCutOff(second%10 >= 7)
			time.Sleep(time.Second)
			r.wantPath(t, "a")
		}
		r.setCutOff(false)
		for range (maxHoldDown + 2*monitoredBackoff) / time.Second {
			time.Sleep(time.Second)
			r.RelayStatus()
		}
		if s := r.RelayStatus(); !s.Since.IsZero() || !relayed.Drained() {
			t.Errorf("the relay has not ended without clients: %+v", s)
		}
		r.wantPath(t, "direct")
	})
}

func TestRelayHonorsDrainsAndLimits(t *testing.T) {
	withRelays(t, 2, Options{Maximum: 1}, func(t *testing.T, r *relayRig) {
		r.Backends()[0].SetDrained(true)
		if got := r.Reachable(); len(got) != 1 || got[0].Backend.Index != 1 {
			t.Errorf("a drained backend is offered: %v", got)
		}
		r.setCutOff(true)
		e := r.wantPath(t, "a")
		if e.Backend.Index != 1 || len(r.Reachable()) > 0 {
			t.Errorf("backend %d is used, and %v are offered", e.Backend.Index, r.Reachable())
		}
		occupant := r.NewLease(Request{})
		occupant.AcquireAt(e)
		r.wantPath(t, ErrBusy.Error())
		r.Backends()[1].SetDrained(true)
		r.wantPath(t, ErrDrained.Error())
	})
}

func TestRelayServesANameThatDoesNotResolve(t *testing.T) {
	p := New([]*Backend{{URI: "name", Addrs: func() []netip.AddrPort { return nil }}}, Options{}, discard)
	defer p.Stop()
	p.SetPeers(&fakePeers{members: []string{"a"}})
	if l := p.NewLease(Request{}); l.Acquire() != nil || !l.Endpoint().IsRelayed() {
		t.Errorf("got %v", l.Err())
	}
}

func TestRelayDoesNotRepeatAHandshake(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		for _, path := range []string{"direct", "relayed"} {
			l := r.NewLease(Request{})
			if err := l.AcquireContext(t.Context(), time.Time{}); err != nil || l.Endpoint().IsRelayed() != (path == "relayed") {
				t.Fatalf("%s: %v", path, err)
			}
			r.setCutOff(true)
			l.FailHandshake(io.ErrUnexpectedEOF)
			synctest.Wait() // the probe fails too
			if err := l.Acquire(); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("after a %s handshake: got %v", path, err)
			}
		}
	})
}

// successor activates another pool of the same backend, which is off. Nothing refers to it but its state.
func (r *relayRig) successor(peers Peers) *Pool {
	b := r.backends[0]
	p := New([]*Backend{{URI: b.URI, Addrs: b.Addrs, Probe: b.Probe}}, Options{State: r.State, Accepts: accepts}, discard)
	p.SetPeers(peers)
	p.Activate()
	return p
}

func TestRelaysKeepNoOldPoolInMemory(t *testing.T) {
	for _, staysOn := range []bool{true, false} {
		withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
			r.setCutOff(true)
			r.wantPath(t, "a")
			old := weak.Make(r.successor(&r.peers))
			old.Value().RelayStatus()
			var peers Peers
			if staysOn { // and the outage ends before the reload
				peers = &r.peers
				r.setCutOff(false)
				for range 3 {
					<-time.After(maxHoldDown)
					old.Value().RelayStatus()
				}
			}
			r.successor(peers).Stop()
			if runtime.GC(); old.Value() != nil {
				t.Errorf("the old pool is still in memory; relays stay on: %v", staysOn)
			}
		})
	}
}

func TestRelayThatFailsAfterAReloadTriesTheNextPeer(t *testing.T) {
	withRelays(t, 1, Options{Accepts: accepts}, func(t *testing.T, r *relayRig) {
		r.setCutOff(true)
		r.wantPath(t, "a")
		l := r.NewLease(Request{})
		defer l.Release()
		if err := l.Acquire(); err != nil {
			t.Fatal(err)
		}
		defer r.successor(&r.peers).Stop()
		l.Fail(ErrRelay)
		if err := l.Acquire(); err != nil || !l.Endpoint().IsRelayed() {
			t.Errorf("got the dead direct path, or %v", err)
		}
	})
}

func TestRelayedClientAtItsHomeIsNotDisplaced(t *testing.T) {
	withRelays(t, 2, Options{Policy: Hash}, func(t *testing.T, r *relayRig) {
		r.setCutOff(true)
		r.wantPath(t, "a")
		l := r.NewLease(Request{Key: 1})
		defer l.Release()
		if err := l.Acquire(); err != nil {
			t.Fatal(err)
		}
		l.Connected(0)
		r.off[1-l.Backend().Index].Store(false)
		<-time.After(5 * time.Second)
		if home := r.RebalanceTarget(holder{&l}); home != nil {
			t.Errorf("the client is sent from backend %s to %s", l.Backend().URI, home.URI)
		}
	})
}

func TestInheritedRelayKeepsItsBackendAddress(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		b, member, addr := r.backends[0], netip.MustParseAddrPort("192.0.2.1:5941"), r.Endpoints()[0].Addr
		l := r.NewLease(Request{})
		l.RestoreRoute(b.URI, member, addr)
		if _, retired := b.Addresses(); len(retired) > 0 || l.RelayedTo() != addr {
			t.Errorf("%d retired addresses; relayed to %v", len(retired), l.RelayedTo())
		}
		if drains, watched := b.MustLeave(holder{&l}, addr), r.RelaysThrough(member); !drains || !watched {
			t.Errorf("a drain of the address closes it: %v; its member is watched for silence: %v", drains, watched)
		}
		if l.Release(); b.Summary().Connections != 0 {
			t.Error("the connection is still counted")
		}
	})
}

func TestFirstOfferIsUsedAtOnce(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		r.peers.members = nil
		r.setCutOff(true)
		r.wantPath(t, errOff.Error())
		r.peers.members = []string{"b"}
		r.wantPath(t, "b")
	})
}

func TestPreviewKnowsOfRelays(t *testing.T) {
	withRelays(t, 1, Options{}, func(t *testing.T, r *relayRig) {
		if got := r.Preview(Request{}); got.IsRelayed || got.Endpoint == nil {
			t.Errorf("with a backend: %+v", got)
		}
		r.setCutOff(true)
		r.wantPath(t, "a")
		if got := r.Preview(Request{}); !got.IsRelayed {
			t.Errorf("cut off: %+v", got)
		}
	})
}
