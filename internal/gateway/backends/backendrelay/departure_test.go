package backendrelay

import (
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
)

func TestStopTravelsWithTheOffer(t *testing.T) {
	addr := netip.MustParseAddrPort("192.0.2.1:80")
	all, s := newServices(t, addr, upstream.Options{}, nil)
	if got, err := decodeStop(all.Offer()); err != nil || got != (stop{}) {
		t.Errorf("before the shutdown: got %+v, %v", got, err)
	}
	for _, want := range []stop{{time.UnixMilli(1e12), false}, {time.UnixMilli(2e12), true}} {
		all.relays.AnnounceStop(want.deadline, want.finishes)
		got, err := decodeStop(all.Offer())
		if o, _ := decodeOffer(all.Offer()); err != nil || got != want || len(o[s.keys[0]]) != 1 {
			t.Errorf("got %+v, %v and %v, want %+v", got, o, err, want)
		}
	}
}

func TestDrainIsRefusedOnlyForAPeerThatDependsOnIt(t *testing.T) {
	addr := netip.MustParseAddrPort("192.0.2.1:80")
	all, s := newServices(t, addr, upstream.Options{}, nil)
	cutOff, working, unrelated := &peer{offer: offer{s.keys[0]: nil}}, &peer{offer: offer{s.keys[0]: {addr}}}, &peer{offer: offer{"other": nil}}
	for name, c := range map[string]struct {
		peers          []*peer
		links          int64
		down, isDenied bool
	}{
		"a peer is cut off":            {peers: []*peer{cutOff, unrelated}, isDenied: true},
		"an unannounced relay":         {peers: []*peer{unrelated}, links: 1, isDenied: true},
		"a third member has a path":    {peers: []*peer{cutOff, working}, links: 1},
		"no peer has the service":      {peers: []*peer{unrelated}},
		"this member has no path left": {peers: []*peer{cutOff}, down: true},
	} {
		s.directory.peers.Store(&c.peers)
		s.State.links.Store(c.links)
		s.Withdrawn.Store(c.down)
		if err := all.CheckDrain(); (err != nil) != c.isDenied {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
