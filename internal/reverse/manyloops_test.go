package reverse

import (
	"fmt"
	"net/netip"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestEachOfManyLoopsServesClients(t *testing.T) {
	testkit.Slow(t)
	for _, loops := range []int{64, 128} {
		for _, socksOnly := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d loops, SOCKS only %t", loops, socksOnly), func(t *testing.T) {
				// One P for each loop, as on a machine with that many CPUs. With fewer, a loop that blocks in its poller keeps
				// its P until the runtime takes it back, and the others wait long enough for their links to fall silent.
				previous := runtime.GOMAXPROCS(loops)
				t.Cleanup(func() { runtime.GOMAXPROCS(previous) })
				o := newTestOuter(t, "outer", loops)
				r := newRelay(t, o.addr)
				r.socksOnly.Store(socksOnly)
				dials := newCountingInner(t, r.addr)
				if !socksOnly {
					o.waitForInners(t, 1)
				}
				for range loops { // client takes the loops in turn
					c, _ := o.client(t)
					roundTrip(t, c, "hello")
				}
				if n := dials.Load(); !socksOnly && n > int64(2*loops) {
					t.Errorf("%d connections for %d links", n, loops)
				}
			})
		}
	}
}

// newCountingInner starts an inner gateway, and counts its dials. Those made while a link waits to be resumed are left
// out: on a busy machine any link can be silent for half a second, and then has to get a new connection.
func newCountingInner(t *testing.T, at netip.AddrPort) *atomic.Int64 {
	t.Helper()
	var dials atomic.Int64
	var inner atomic.Pointer[Inner]
	inner.Store(newTestInner(t, "a", at, func(o *InnerOptions) {
		dial := o.Dial
		o.Dial = func(l *engine.Loop, e Endpoint, open func(session.Transport) session.Handler) { // on the connector's loop
			if in := inner.Load(); in == nil || in.connector.demandAt(in.connector.endpoint(e), false).resume == 0 {
				dials.Add(1)
			}
			dial(l, e, open)
		}
	}).Inner)
	return &dials
}

// A closeCounter counts the ends of conns, on their loop.
type closeCounter struct {
	session.Ignore
	closed *int
}

func (c closeCounter) Closed(error) { *c.closed++ }

func TestLostLinkEndsItsStreamsInSlices(t *testing.T) {
	const streams = 4 * session.PerTurn
	o := newTestOuter(t, "outer", 1)
	newTestInner(t, "a", o.addr)
	o.waitForInners(t, 1)
	sh, closed := o.shards[0], 0
	onLoop := func(fn func()) {
		if err := session.OnLoop(t.Context(), sh.loop, fn); err != nil {
			t.Fatal(err)
		}
	}
	onLoop(func() {
		for range streams {
			sh.dial(o.name, func(*engine.Conn) engine.Handler { return closeCounter{closed: &closed} })
		}
	})
	testkit.Eventually(t, "all streams", func() bool { return o.name.served.Load() == streams })
	onLoop(func() {
		for _, k := range sh.links {
			if k.close(errBye); len(k.streams) != streams-session.PerTurn {
				t.Errorf("%d of %d streams are left after one turn", len(k.streams), streams)
			}
		}
	})
	testkit.Eventually(t, "the end of all streams", func() (all bool) {
		onLoop(func() { all = closed == streams })
		return all
	})
}
