package broadcast

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// A subscriber that has more than its limit to read is cut, once, and nobody
// else notices.
func TestSlowIsCut(t *testing.T) {
	r := newRig(t, 1, Options{MaxPending: 4 * burst("0").Len()})
	back := r.start()
	slow, late, fast := r.open(0), r.open(0), r.open(0)
	say := func(list ...string) {
		for _, s := range list {
			back.Says(s)
			r.settle()
		}
	}
	say("1")
	slow.over = true
	say("2", "3")
	late.over = true
	if slow.aborts != 0 {
		t.Error("cut at the limit")
	}
	// Closed may be a while in coming.
	say("4", "5")
	slow.hears(t, "slow", "1")
	late.hears(t, "late", "1 2 3")
	if slow.aborts != 1 || r.s.disconnected.Load() != 1 || r.s.dropped.Load() != 0 {
		t.Errorf("aborted %d times, cut %d, dropped %d; want 1, 1, 0", slow.aborts, r.s.disconnected.Load(), r.s.dropped.Load())
	}
	slow.ends()
	late.over = false
	late.recv.Drained(late.recorder)
	say("6")
	for name, c := range map[string]*client{"late": late, "fast": fast} {
		c.hears(t, name, "1 2 3 4 5 6")
	}
}

// What all that do not keep up have still to hear is there once, no more of it
// than one may have, and nothing when they have heard it or are gone.
func TestBacklogIsShared(t *testing.T) {
	const limit = 1 << 20
	for _, drop := range []bool{false, true} {
		r := newRig(t, 1, Options{MaxPending: limit, DropOldest: drop})
		h := &r.s.hubs[0]
		var slow []*client
		for range 300 {
			c := r.open(0)
			c.over = true
			slow = append(slow, c)
		}
		r.open(0).forget = true
		held := func() (n int) {
			for _, m := range h.backlog.bursts {
				n += m.Len()
			}
			return n
		}
		bursts := 40
		if drop {
			bursts = 100
		}
		for range bursts {
			h.deliver(burst(string(make([]byte, limit/50))))
			r.settle()
		}
		if n := held(); n != h.backlog.size || n > limit || n < limit/2 {
			t.Errorf("drop oldest %v: %d bytes held, %d counted, limit %d", drop, n, h.backlog.size, limit)
		}
		for i, c := range slow {
			if i%2 == 0 {
				c.ends()
				continue
			}
			c.over = false
			c.recv.Drained(c.recorder)
		}
		if held() != 0 || h.behind != 0 {
			t.Errorf("drop oldest %v: %d bytes held for %d subscribers with nobody behind", drop, held(), h.behind)
		}
	}
}

// With drop-oldest a slow subscriber misses the oldest bursts and hears the
// rest in order.
func TestDropOldest(t *testing.T) {
	size := burst("0").Len()
	r := newRig(t, 1, Options{MaxPending: 6 * size, DropOldest: true})
	back := r.start()
	slow, fast := r.open(0), r.open(0)
	say := func(from, to int) {
		for i := from; i <= to; i++ {
			back.Says(fmt.Sprint(i))
			r.settle()
		}
	}
	say(1, 1)
	slow.over = true
	say(2, 4)
	if got := r.s.dropped.Load(); got != 0 {
		t.Errorf("dropped = %d at the limit, want 0", got)
	}
	say(5, 6)
	slow.hears(t, "slow", "1")
	slow.onSend = func() { slow.over = len(slow.bursts) == 3 }
	slow.over = false
	slow.recv.Drained(slow.recorder)
	slow.hears(t, "slow, drained in part", "1 4 5")
	say(7, 7)
	slow.hears(t, "slow, drained in part", "1 4 5")
	slow.over = false
	slow.recv.Drained(slow.recorder)
	say(8, 8)
	slow.hears(t, "slow", "1 4 5 6 7 8")
	fast.hears(t, "fast", "1 2 3 4 5 6 7 8")
	if r.s.dropped.Load() != 2 || r.s.disconnected.Load() != 0 || slow.aborts != 0 {
		t.Errorf("dropped %d, cut %d, aborted %d; want 2, 0, 0", r.s.dropped.Load(), r.s.disconnected.Load(), slow.aborts)
	}
}

// A subscriber that may be slow for ever has a copy of what it is sent: many of them
// would keep as many bursts otherwise, of which nobody counts the bytes.
func TestDropOldestCopies(t *testing.T) {
	for _, drop := range []bool{false, true} {
		r := newRig(t, 1, Options{DropOldest: drop})
		back := r.start()
		c := r.open(0)
		back.Says("1")
		r.settle()
		if !slices.ContainsFunc(c.bursts, func(m *session.Shared) bool { return m.Copied == drop }) {
			t.Errorf("drop oldest %v: bursts are to be copied then and only then", drop)
		}
	}
}

// A burst larger than the limit is still kept: it is the newest.
func TestDropOldestLargeBurst(t *testing.T) {
	r := newRig(t, 1, Options{MaxPending: 1, DropOldest: true})
	back := r.start()
	c := r.open(0)
	c.over = true
	for _, s := range []string{"first", "second"} {
		back.Says(s)
		r.settle()
	}
	c.over = false
	c.recv.Drained(c.recorder)
	c.hears(t, "slow", "second")
	if r.s.dropped.Load() != 1 {
		t.Errorf("dropped = %d, want 1", r.s.dropped.Load())
	}
}

// The response of an emulated client or an event stream may end while it is
// over the mark; no Drained follows, but what was kept goes first all the
// same.
func TestDropOldestWithoutDrained(t *testing.T) {
	r := newRig(t, 1, Options{DropOldest: true})
	back := r.start()
	c := r.open(0)
	c.over = true
	back.Says("1")
	r.settle()
	c.over = false
	back.Says("2")
	r.settle()
	c.hears(t, "reconnected", "1 2")
}

// Whoever ends during a delivery, every other subscriber gets the burst once,
// and the next one too.
func TestRemovalDuringDelivery(t *testing.T) {
	const n = 4
	for at := range n {
		for mask := range 1 << n {
			t.Run(fmt.Sprintf("%d removes %04b", at, mask), func(t *testing.T) {
				r := newRig(t, 1, Options{})
				h := &r.s.hubs[0]
				var subs []*client
				for range n {
					subs = append(subs, r.open(0))
				}
				var late *client
				subs[at].onSend = func() {
					subs[at].onSend = nil
					for i, c := range subs {
						if mask>>i&1 == 1 {
							c.ends()
						}
					}
					late = r.open(0)
				}
				h.deliver(burst("1"))
				h.deliver(burst("2"))
				for i, c := range subs {
					want := "1 2"
					if mask>>i&1 == 1 {
						want = "1"
						if i > at {
							want = ""
						}
					}
					c.hears(t, fmt.Sprint("subscriber ", i), want)
				}
				late.hears(t, "late joiner", "2")
				checkHub(t, h, n+1-strings.Count(fmt.Sprintf("%b", mask), "1"))
			})
		}
	}
}

// Abort may deliver Closed before it returns.
func TestCutDuringDelivery(t *testing.T) {
	r := newRig(t, 1, Options{MaxPending: 1})
	h := &r.s.hubs[0]
	var subs []*client
	for i := range 6 {
		c := r.open(0)
		if i%2 == 1 {
			c.over = true
			c.onAbort = c.ends
		}
		subs = append(subs, c)
	}
	h.deliver(burst("1"))
	h.deliver(burst("2"))
	for i, c := range subs {
		c.hears(t, fmt.Sprint("subscriber ", i), []string{"1 2", ""}[i%2])
	}
	if r.s.disconnected.Load() != 3 {
		t.Errorf("cut = %d, want 3", r.s.disconnected.Load())
	}
	checkHub(t, h, 3)
}

// checkHub checks that each of the n subscribers knows its place.
func checkHub(t *testing.T, h *hub, n int) {
	t.Helper()
	if h.subs.Len() != n {
		t.Errorf("%d subscribers, want %d", h.subs.Len(), n)
	}
	for i := range h.subs.Len() {
		if s := *h.subs.At(i); s == nil || s.index != i {
			t.Fatalf("place %d: %+v", i, s)
		}
	}
}
