//go:build linux

package cluster

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A member whose image is replaced by one with another address has left the old one: nobody
// takes it for dead.
func TestReplacedAtAnotherAddress(t *testing.T) {
	a := begin(t, "127.0.0.1:0")
	b := begin(t, "127.0.0.1:0", seeded(a))
	testkit.Eventually(t, "two members", members(2, a, b))
	a.await(t, "a link", of(LinkUp, b.Self()))
	b.await(t, "a link", of(LinkUp, a.Self()))

	past := a.Past()
	a.Shutdown()
	moved := begin(t, "127.0.0.1:0", func(o *Options) { o.Before = past })
	past.Close()
	isGone, isLinked := of(Gone, a.Self()), of(LinkUp, moved.Self())
	var gone, linked bool
	b.await(t, "the old address is gone, and the new one has a link, in any order", func(e Event) bool {
		if isGone(e) && !e.Left {
			t.Errorf("%s is taken for dead: %+v", a.Self().ID, e)
		}
		gone, linked = gone || isGone(e), linked || isLinked(e)
		return gone && linked
	})
	for _, o := range moved.Others() {
		if o.ID == a.Self().ID {
			t.Errorf("the moved member takes its old address for another member: %+v", o)
		}
	}

	past = moved.Past()
	moved.Shutdown()
	back := begin(t, a.Self().Addr.String(), func(o *Options) { o.Before = past })
	past.Close()
	b.await(t, "a link to the old address", of(LinkUp, back.Self()))
	for _, o := range back.Others() {
		if o.ID != b.Self().ID {
			t.Errorf("the member that is back knows another one: %+v", o)
		}
	}
}
