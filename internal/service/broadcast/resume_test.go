package broadcast

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A traveller is a client that is told its places, and goes from one member to another.
type traveller struct {
	*recorder
	recv   session.Receiver
	took   int // bursts that were looked at
	heard  []string
	place  string
	behind []string // messages since the last name, for clients that are told none with each
	gaps   int
	greets bool // the first burst of a conversation has come
}

func (*traveller) Follows() bool { return true }

// comes has the traveller at a member from now on.
func (c *traveller) comes(r *rig, loop int) {
	if c.recv != nil {
		c.recv.Closed(c, 1006, nil)
	}
	since := c.place
	if len(c.behind) > 0 && since != "" {
		h := fnv.New32a()
		for _, m := range c.behind {
			fmt.Fprintf(h, "\x00\x00\x00%c%s", len(m), m)
		}
		since = fmt.Sprintf("%s.%d.%08x", since, len(c.behind), h.Sum32())
	}
	c.recorder, c.took, c.greets = &recorder{Stub: sessiontest.NewStub(r.workers[loop]), w: r.workers[loop]}, 0, false
	c.recv = r.s.Open(c, &session.Request{Since: []byte(since)})
}

// hears reads what has come, up to most bursts. Of the last one it may miss the mark.
func (c *traveller) hears(t *testing.T, most int, misses bool) {
	all := c.bursts[c.took:]
	for i, m := range all[:min(len(all), most)] {
		c.took++
		if p := m.Positions; !c.greets && (len(m.Messages) > 0 || p.Gap) {
			t.Fatal("the client is not told its place first")
		}
		if c.greets = true; m.Positions.Gap {
			c.gaps++
			c.heard = append(c.heard, "gap")
		}
		for _, message := range m.Messages {
			c.heard = append(c.heard, string(message.Payload))
			c.behind = append(c.behind, string(message.Payload))
		}
		if !misses || i < min(len(all), most)-1 || len(m.Messages) == 0 {
			c.place, c.behind = m.Positions.IDs[len(m.Positions.IDs)-1], nil
		}
	}
}

// A client that goes from member to member hears everything once and in order, whoever of them is behind.
//
//ci:sequential
func TestTravellersMissNothing(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 27))
			o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
			lags := []int{0, r.IntN(30), r.IntN(30)} // by 10 ms
			var members []*rig
			var feeds []*looptest.Conn
			for range lags {
				m := newRig(t, 2, o)
				members = append(members, m)
				feeds = append(feeds, m.start())
			}
			var said []string // in each 10 ms
			c := new(traveller)
			begin, at := 0, 0
			for turn := range 1500 {
				text := ""
				for range r.IntN(3) {
					text += fmt.Sprintf("%d %s\n", r.IntN(4), strings.Repeat("x", r.IntN(9)))
				}
				said = append(said, text)
				for i, lag := range lags {
					if turn >= lag && said[turn-lag] != "" {
						feeds[i].Says(said[turn-lag])
					}
					members[i].settle()
					for _, l := range members[i].loops {
						l.Advance(10 * time.Millisecond)
					}
				}
				time.Sleep(10 * time.Millisecond)
				switch {
				case turn == 700:
					c.comes(members[0], 0)
					c.hears(t, 1, false)
					begin = len(said)
				case turn > 700 && turn < 1400 && r.IntN(25) == 0:
					c.hears(t, r.IntN(9), r.IntN(2) == 0) // and the rest is lost
					at = r.IntN(len(members))
					c.comes(members[at], r.IntN(2))
				}
			}
			c.hears(t, 1<<20, false)
			want := strings.SplitAfter(strings.Join(said[begin:len(said)-lags[at]], ""), "\n")
			want = want[:len(want)-1]
			if !slices.Equal(c.heard, want) {
				t.Fatalf(integrity.Marker+"seed %d, lags %v: heard %d messages, want %d; %d gaps\n%q\n%q", seed, lags, len(c.heard), len(want), c.gaps, c.heard[:min(20, len(c.heard))], want[:20])
			}
		})
	}
}

// A reload keeps what clients may come back for, and its names.
func TestResumeAfterReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
		r := newRig(t, 2, o)
		feed, n := r.start(), 0
		says := func(messages int) {
			for range messages {
				n++
				feed.Says(fmt.Sprintf("%d\n", n))
				r.settle()
				time.Sleep(10 * time.Millisecond)
			}
		}
		says(600)
		c := new(traveller)
		c.comes(r, 0)
		says(3)
		c.hears(t, 9, false)
		for _, loops := range []int{2, 1} {
			says(5)
			var p *passage
			r, p = r.reload(loops, o)
			feed = p.Conns[0]
			says(5)
			c.comes(r, loops-1)
			c.hears(t, 99, false)
		}
		if got := strings.Join(c.heard, ""); got != "601\n602\n603\n604\n605\n606\n607\n608\n609\n610\n611\n612\n613\n614\n615\n616\n617\n618\n619\n620\n621\n622\n623\n" {
			t.Errorf("heard %q", got)
		}
	})
}

// Whoever misses something is told so, and for how long he was away.
func TestGapIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 200, Skew: time.Second}}
		r := newRig(t, 1, o)
		feed, n := r.start(), 0
		says := func(messages int) {
			for range messages {
				n++
				feed.Says(fmt.Sprintf("%d\n", n))
				r.settle()
				time.Sleep(10 * time.Millisecond)
			}
		}
		says(600)
		c := new(traveller)
		c.comes(r, 0)
		says(1)
		c.hears(t, 9, false)
		says(300) // more than is kept
		for _, place := range []string{c.place, "-", "nonsense"} {
			c.place = place
			c.comes(r, 0)
			c.hears(t, 9, false)
			away := c.bursts[len(c.bursts)-1].Positions.Away
			if known := place != "-" && place != "nonsense"; known != (away > 3*time.Second && away < 4*time.Second) {
				t.Errorf("back to %q: away for %v", place, away)
			}
		}
		feed.Lose() // the back end goes, and comes back
		time.Sleep(2 * time.Second)
		r.loops[0].Advance(time.Hour)
		r.settle()
		feed = r.last(2)
		feed.Connect()
		r.settle()
		c.hears(t, 9, false)
		if got := strings.Join(c.heard, " "); got != "601\n gap gap gap gap" {
			t.Errorf("heard %q", got)
		}
	})
}

// What is kept for clients that come back is in memory once, whatever the framings in which it was sent, also when
// somebody was behind.
func TestKeptPayloadsAreThereOnce(t *testing.T) {
	r := newRig(t, 1, Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Second}})
	back := r.start()
	made := 0
	write := func([]byte, *session.Shared) []byte { made++; return []byte{1} }
	var clients []*client
	for range 3 {
		c := r.open(0)
		c.onSend = func() { c.bursts[len(c.bursts)-1].As(0, write) }
		clients = append(clients, c)
	}
	say := func() {
		back.Says("a")
		r.settle()
	}
	say()
	clients[0].over = true
	say()
	if made != 2 {
		t.Errorf("2 bursts to several clients are framed %d times", made)
	}
	clients[0].over = false
	clients[0].recv.Drained(clients[0].recorder)
	if made != 3 {
		t.Errorf("for the client that was behind a burst is framed %d times", made-2)
	}
	made = 0
	bursts := r.s.hubs[0].backlog.bursts
	for _, m := range bursts {
		m.As(0, write)
	}
	if made != len(bursts) || made < 2 {
		t.Errorf("%d of %d bursts have no other framings any more", made, len(bursts))
	}
}

// All loops keep the same bursts, also after a reload.
func TestLoopsShareWhatIsKept(t *testing.T) {
	o := Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
	r := newRig(t, 2, o)
	back := r.start()
	for range 3 {
		back.Says("a")
		r.settle()
	}
	for range 2 {
		one, other := r.s.hubs[0].backlog.bursts, r.s.hubs[1].backlog.bursts
		if len(one) < 3 || !slices.Equal(one, other) {
			t.Errorf("the loops keep %d and %d bursts, which are not the same", len(one), len(other))
		}
		r, _ = r.reload(2, o)
	}
}

// A back end that is away during a reload leaves a gap, too.
func TestGapOverReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
		r := newRig(t, 1, o)
		feed := r.start()
		for n := range 600 {
			feed.Says(fmt.Sprintf("%d\n", n))
			r.settle()
			time.Sleep(10 * time.Millisecond)
		}
		c := new(traveller)
		c.comes(r, 0)
		c.hears(t, 9, false)
		feed.Lose()
		r, _ = r.reload(1, o)
		feed = r.last(1)
		feed.Connect()
		feed.Says("700\n")
		r.settle()
		c.comes(r, 0)
		c.hears(t, 9, false)
		if got := strings.Join(c.heard, " "); got != "gap" {
			t.Errorf("heard %q", got)
		}
	})
}

// Loops are restored concurrently, so a subscriber may continue before the first loop has restored the index.
func TestSeekContinuesAfterTheIndexIsRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
		ahead, old := newRig(t, 1, o), newRig(t, 2, o)
		early, late := ahead.start(), old.start()
		for n := range 600 {
			early.Says(fmt.Sprintf("%d\n", n))
			late.Says(fmt.Sprintf("%d\n", n))
			ahead.settle()
			old.settle()
			time.Sleep(10 * time.Millisecond)
		}
		c := new(traveller)
		c.comes(ahead, 0)
		early.Says("600\n")
		ahead.settle()
		c.hears(t, 9, false)
		c.comes(old, 1)
		if c.recv.(*subscriber).pace != seeking {
			t.Fatal("the subscriber is not seeking")
		}

		r, p := newRig(t, 2, o), new(passage)
		kept, _ := c.recv.(loophttp.Snapshotter).Snapshot(p)
		r.s.RestoreLoopState(r.workers[1], looptest.Carried(t, old.s.SnapshotLoopState(old.workers[1], p)), p)
		c.w = r.workers[1]
		c.recv = r.s.Continue(c, looptest.Carried(t, kept), p)
		r.s.RestoreLoopState(r.workers[0], looptest.Carried(t, old.s.SnapshotLoopState(old.workers[0], p)), p)
		r.settle()
		r.s.Start()

		p.Conns[0].Says("600\n601\n")
		r.settle()
		r.loops[1].Advance(seekInterval)
		c.hears(t, 9, false)
		if got := strings.Join(c.heard, ""); got != "600\n601\n" {
			t.Errorf("heard %q", got)
		}
		for _, m := range c.bursts {
			if m.Positions.Token != old.s.index.token {
				t.Errorf("a marker has the token %s, want %s", m.Positions.Token, old.s.index.token)
			}
		}
	})
}

func TestAddedLoopsHaveTheReplayBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
		r := newRig(t, 2, o)
		feed := r.start()
		for n := range 600 {
			feed.Says(fmt.Sprintf("%d\n", n))
			r.settle()
			time.Sleep(10 * time.Millisecond)
		}
		c := new(traveller)
		c.comes(r, 0)
		c.hears(t, 9, false)
		feed.Says("600\n")
		r, _ = r.reload(3, o)
		c.comes(r, 2)
		time.Sleep(3 * o.Resume.Skew)
		r.loops[2].Advance(seekInterval)
		c.hears(t, 9, false)
		if got := strings.Join(c.heard, ""); got != "600\n" {
			t.Errorf("heard %q", got)
		}
		if first, added := &r.s.hubs[0], &r.s.hubs[2]; added.pos != first.pos || !slices.Equal(added.backlog.bursts, first.backlog.bursts) {
			t.Errorf("the added loop is at %q with %d bursts, the first at %q with %d", added.pos, len(added.backlog.bursts), first.pos, len(first.backlog.bursts))
		}
	})
}
