//go:build linux

package backends

import (
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	// numHosts is the number of client addresses.
	numHosts = 12
	// bufferBytes is the size of the socket buffers at the gateway and the clients, which a flood has to fill.
	bufferBytes = 64 << 10
	// delay is the time that a packet takes. A client's first bytes reach the gateway after three of them.
	delay = 250 * time.Microsecond
	// settleTime is the pause after the traffic. The longest close takes 35 s (docs/reference/limits.md, "The closing handshake").
	settleTime = 40 * time.Second
	// retransmitTime is how long TCP may go on repeating the first bytes of a connection that a full listen queue has dropped.
	retransmitTime = 2 * time.Minute
	// maxNotes is the number of failed clients that the timeline shows.
	maxNotes = 20
)

// A trial is one play of a plan in a world of its own.
type trial struct {
	*plan
	mode mode
	w    *world.World

	gateway     *world.Gateway
	gatewayAddr *net.TCPAddr
	backends    []*backend // the replicas
	backup      *backend   // nil unless the pool has one
	hosts       []*kernel.Process

	began     time.Time
	clients   []*client // those of the plan, and then those of checkPool
	results   results
	delivered map[marker]bool
	busyUntil time.Duration // when the backends have done all their work
	failures  int
	isOver    bool             // the plan has been played, and the backends are healthy and parallel
	held      []*heldClient    // see checkPool
	homes     map[int]*backend // by client host; see checkSticky
	pins      [numHosts]pin    // by client host
	excuses   scenario.Outcome // only its exceptions are used
}

// play returns the result of each client of the plan.
func play(p *plan, m mode) (results, scenario.Outcome) {
	r := &trial{plan: p, mode: m, clients: slices.Clone(p.clients), results: make(results, len(p.clients)), delivered: map[marker]bool{}}
	outcome := world.Run(p.Seed, func(w *world.World) {
		r.start(w)
		if r.playTraffic(); m == passive {
			return
		}
		r.awaitQuiet()
		r.checkPool()
		time.Sleep(time.Second)
		r.gateway.AwaitIdle(retransmitTime)
	})
	outcome.Excused = r.excuses.Excused
	return r.results[:len(p.clients)], outcome
}

func (r *trial) start(w *world.World) {
	r.w = w
	r.homes = map[int]*backend{}
	w.SetDelay(delay)
	r.startBackends()
	for i := range numHosts {
		h := w.Host("client" + strconv.Itoa(i))
		h.ReceiveBuffer = bufferBytes
		r.hosts = append(r.hosts, h.Start("client", nil))
	}
	h := w.Host("gateway")
	h.SendBuffer = bufferBytes
	r.gateway = h.StartGateway(r.config(false))
	r.gatewayAddr = &net.TCPAddr{IP: h.Addr.AsSlice(), Port: 8000}
	time.Sleep(time.Second)
	r.began = time.Now()
}

// playTraffic returns when all clients have left.
func (r *trial) playTraffic() {
	var all sync.WaitGroup
	all.Go(func() {
		r.sleepUntil(r.illnessAt)
		r.backends[0].fallIll()
	})
	all.Go(r.playEvent)
	for _, c := range r.plan.clients {
		r.sleepUntil(c.arrival)
		r.startClient(&all, c)
	}
	all.Wait()
	r.w.Notef("the last of %d clients has left; %d have failed", len(r.clients), r.failures)
	r.isOver = true
}

// awaitQuiet returns when the backends have had no work for settleTime. What TCP clients sent before they closed may still be
// queued at the gateway, which delivers it at the configured rate.
func (r *trial) awaitQuiet() {
	time.Sleep(settleTime)
	for time.Since(r.began) < r.busyUntil+settleTime {
		r.sleepUntil(r.busyUntil + settleTime)
	}
}

func (r *trial) sleepUntil(at time.Duration) { time.Sleep(time.Until(r.began.Add(at))) }

func (r *trial) startClient(all *sync.WaitGroup, c *client) {
	all.Add(1)
	r.hosts[c.host].Go(func() {
		defer all.Done()
		r.runClient(c)
	})
}

func (r *trial) noteFailure(c *client) {
	if r.failures++; r.failures <= maxNotes {
		r.w.Notef("client %d fails after %v: %v", c.id, r.results[c.id].wait.Round(time.Millisecond), r.results[c.id].err)
	}
}
