package proxy

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

// New clients go elsewhere while a backend is drained. The one that it has stays.
func TestDrainedGetsNoNewClients(t *testing.T) {
	r := newRig(t, Options{Targets: []Target{{Addrs: addrs("127.0.0.1:1")}, {Addrs: addrs("127.0.0.1:2")}}})
	old, far := r.joined()
	setDrained(r.s, 0, true)
	next, other := r.joined()
	if got := []int{r.backendOf(old), r.backendOf(next)}; got[0] != 0 || got[1] != 1 || other.Remote.Port() != 2 {
		t.Errorf("back ends %v, the new one at %v", got, other.Remote)
	}
	if old.text("still here"); far.Text() != "still here" {
		t.Errorf("the drained back end heard %q", far.Text())
	}
	setDrained(r.s, 0, false)
	if back, _ := r.joined(); r.backendOf(back) != 0 {
		t.Error("a back end that was taken back gets no clients")
	}
}

// Connections that wait for a client of a drained backend are closed, those being made too, and others take their place.
func TestDrainedIsNotPrepared(t *testing.T) {
	r := newRig(t, Options{Strategy: mode.Prepared, Prepared: 2, Targets: []Target{{Addrs: addrs("127.0.0.1:1")}, {Addrs: addrs("127.0.0.1:2")}}})
	r.s.Start()
	r.l.Settle()
	r.last(2)
	ready, dialled := r.l.Dials[0], r.l.Dials[1]
	ready.Connect()
	setDrained(r.s, 0, true)
	r.l.Settle()
	dialled.Connect()
	if !ready.Closed || !dialled.Closed {
		t.Errorf("closed %v and %v", ready.Closed, dialled.Closed)
	}
	if n := r.last(3).Remote.Port(); n != 2 {
		t.Errorf("the next one is made to port %d", n)
	}
}

// Clients that find all backends drained are no failure of one. Those that find none with an address are one of each.
func TestWhoIsToBlameWithoutABackEnd(t *testing.T) {
	r := newRig(t, Options{Targets: []Target{{Addrs: addrs("127.0.0.1:1")}}})
	setDrained(r.s, 0, true)
	r.open("").closedWith(t, wsproto.CodeTryAgainLater)
	if f := r.s.Pool().Backends()[0].Summary(); !f.Up || f.Error != "" {
		t.Errorf("drained: %+v", f)
	}
	r = newRig(t, Options{Targets: []Target{{Addrs: addrs()}, {Addrs: addrs()}}})
	r.open("").closedWith(t, wsproto.CodeTryAgainLater)
	for _, b := range r.s.Pool().Backends() {
		if f := b.Summary(); f.Up || f.Error != outage.ErrUnknownName.Error() {
			t.Errorf("without an address: %+v", f)
		}
	}
}

// backendOf returns the index of the backend that serves c, or -1.
func (r *rig) backendOf(c *client) int {
	return slices.IndexFunc(r.s.Pool().Backends(), func(b *upstream.Backend) bool { return b.MustLeave(c.recv, netip.AddrPort{}) })
}
