package broadcast

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A client that has had one notification, and misses two, gets them from another member.
func TestQuietFeedResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
		a, b := newRig(t, 1, o), newRig(t, 1, o)
		feedA, feedB := a.start(), b.start()
		publish := func(text string) {
			time.Sleep(2500 * time.Millisecond)
			feedA.Says(text)
			feedB.Says(text)
			a.settle()
			b.settle()
		}
		c := new(traveller)
		c.comes(a, 0)
		publish("one\n")
		c.hears(t, 9, false)
		publish("two\n")
		publish("three\n")
		c.comes(b, 0)
		b.settle()
		if c.hears(t, 9, false); !slices.Equal(c.heard, []string{"one\n", "two\n", "three\n"}) {
			t.Errorf("the client got %q", c.heard)
		}
	})
}

// A client that resumes is told when drop-oldest has skipped messages for it.
func TestDroppedMessagesAreAGap(t *testing.T) {
	r := newRig(t, 1, Options{Bounds: Bounds{End: "\n"}, MaxPending: 100, DropOldest: true, Resume: Resume{Bytes: 100, Skew: time.Second}})
	feed, c := r.start(), new(traveller)
	c.comes(r, 0)
	c.over = true
	for range 100 {
		feed.Says("message\n")
		r.settle()
	}
	c.over = false
	c.recv.Drained(c)
	if c.hears(t, 1000, false); c.gaps == 0 || c.heard[0] != "gap" {
		t.Errorf("the client got %q", c.heard)
	}
}
