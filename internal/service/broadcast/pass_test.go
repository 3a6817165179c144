package broadcast

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

func (r *rig) openMany(n int) (list []*client) {
	for range n {
		list = append(list, r.open(0))
	}
	return list
}

// sequence returns the messages that c has received, which are numbers.
func (c *client) sequence() (list []int) {
	for _, m := range c.bursts {
		for _, message := range m.Messages {
			n, _ := strconv.Atoi(string(message.Payload))
			list = append(list, n)
		}
	}
	return list
}

// receivedAll checks that c has received each message up to last once and in order, beginning with first or before.
func (c *client) receivedAll(t *testing.T, first, last int) {
	t.Helper()
	got := c.sequence()
	if len(got) < last-first+1 {
		t.Fatalf("got %v, want at least %d to %d", got, first, last)
	}
	for i, n := range got {
		if n != last-len(got)+1+i {
			t.Fatalf(integrity.Marker+"got %v, want consecutive numbers up to %d", got, last)
		}
	}
}

func TestFastFeedIsDeliveredInSlicesAndJoined(t *testing.T) {
	const slicesPerPass, messages = 10, 100
	r := newRig(t, 1, Options{})
	back := r.start()
	clients, writes := r.openMany(slicesPerPass*session.PerTurn), 0
	for _, c := range clients {
		c.onSend = func() { writes++ }
	}
	for n := 1; n <= messages || len(r.loops[0].Posts) > 0; n++ {
		if n <= messages {
			back.Says(strconv.Itoa(n))
		}
		before := writes
		r.loops[0].Turn()
		if writes-before > 2*session.PerTurn { // the end of one pass, and a burst that finds the hub idle
			t.Fatalf("%d writes in one turn", writes-before)
		}
	}
	for _, c := range clients {
		c.receivedAll(t, 1, messages)
	}
	if got, most := writes/len(clients), messages/slicesPerPass+2; got > most {
		t.Errorf("%d writes for each subscriber, want at most %d", got, most)
	}
}

func TestSubscribersJoinLeaveAndLagDuringAPass(t *testing.T) {
	for name, resume := range map[string]Resume{"plain": {}, "resumable": {Bytes: 1 << 20, Skew: time.Millisecond}} {
		t.Run(name, func(t *testing.T) {
			const messages = 60
			r := newRig(t, 1, Options{Resume: resume})
			back := r.start()
			rnd := rand.New(rand.NewPCG(3, 4))
			clients := r.openMany(5 * session.PerTurn)
			first := make(map[*client]int) // the first message that a latecomer must get
			var slow []*client
			recoverSlow := func() {
				for _, c := range slow {
					c.over = false
					c.recv.Drained(c.recorder)
				}
				slow = nil
			}
			for n := 1; n <= messages; n++ {
				back.Says(strconv.Itoa(n))
				r.loops[0].Turn()
				if rnd.IntN(6) == 0 {
					recoverSlow()
				}
				for range 5 {
					i := rnd.IntN(len(clients))
					clients[i].ends()
					clients[i] = r.open(0)
					first[clients[i]] = n + 1
					c := clients[rnd.IntN(len(clients))]
					c.over, slow = true, append(slow, c)
				}
			}
			recoverSlow()
			r.settle()
			for _, c := range clients {
				c.receivedAll(t, max(first[c], 1), messages)
			}
			checkHub(t, &r.s.hubs[0], len(clients))
		})
	}
}

func TestJoinedBurstHasThePositionsOfItsParts(t *testing.T) {
	r := newRig(t, 1, Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Millisecond}})
	back := r.start()
	c := r.openMany(4 * session.PerTurn)[0]
	for n := range 8 {
		back.Says(strconv.Itoa(n))
		r.loops[0].Turn()
	}
	r.settle()
	ids := func(bursts []*session.Shared) (list []string) {
		for _, m := range bursts {
			if int(m.Positions.First) != len(list) {
				t.Errorf("a burst begins at %d after %d messages", m.Positions.First, len(list))
			}
			list = append(list, m.Positions.IDs...)
		}
		return list
	}
	published := r.s.hubs[0].backlog.bursts
	if len(published) != 8 || len(c.bursts) >= 8 || !slices.Equal(ids(c.bursts), ids(published)) {
		t.Errorf("%d bursts with %q, of %d with %q", len(c.bursts), ids(c.bursts), len(published), ids(published))
	}
}

// A frozenLoop has no limit for a turn, as the engine's loop before a snapshot.
type frozenLoop struct{ *loop }

func (frozenLoop) Budget() int { return math.MaxInt }

func TestFrozenLoopFinishesDeliveriesInOneTurn(t *testing.T) {
	r := newRig(t, 1, Options{})
	back := r.start()
	clients := r.openMany(10 * session.PerTurn)
	for n := 1; n <= 3; n++ {
		back.Says(strconv.Itoa(n))
		r.loops[0].Turn()
	}
	r.loops[0].Turn()
	r.workers[0].Loop = frozenLoop{r.loops[0]}
	r.loops[0].Turn()
	for _, c := range clients {
		c.receivedAll(t, 1, 3)
	}
}

func TestSmallReplayBufferDoesNotCutASubscriberThatLagsInAJoinedPass(t *testing.T) {
	const messages = 4
	r := newRig(t, 1, Options{Resume: Resume{Bytes: 100, Skew: time.Millisecond}})
	back := r.start()
	clients := r.openMany(4 * session.PerTurn)
	first, slow := clients[0], clients[len(clients)-1]
	first.onSend = func() { slow.over = slow.over || len(first.bursts[len(first.bursts)-1].Messages) > 1 }
	for n := 1; n <= messages; n++ {
		back.Says(fmt.Sprintf("%080d", n))
		r.loops[0].Turn()
	}
	r.settle()
	if !slow.over {
		t.Fatal("no bursts were joined")
	}
	slow.over = false
	slow.recv.Drained(slow.recorder)
	if slow.aborts > 0 {
		t.Fatal("the subscriber was disconnected far below its limit")
	}
	slow.receivedAll(t, 1, messages)
}
