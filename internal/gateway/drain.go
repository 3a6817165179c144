package gateway

import (
	"context"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/drain/draining"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// A drain has clients leave: at the end of the member, or because an operator wants it. It goes on through reloads, and
// each of its steps applies to the generation that is running then.
type drain struct {
	*shared
	log         *slog.Logger
	pausing     pausing
	portsClosed atomic.Bool // written under availability
	isLeaving   bool        // guarded by availability
}

func (d *drain) running() *Gateway { return d.current.Load() }

// withdraw tells those who send clients here to send them elsewhere: balancers, and outer gateways. It also ends keep-alive.
func (d *drain) withdraw() {
	d.setLeaving(true)
	d.running().members.Own.Publish(balance.Draining)
	d.running().tunnels.Drain(true)
}

// handshakeTime is how long a client that has connected just before the ports closed has for its handshake.
const handshakeTime = 500 * time.Millisecond

// closePorts closes the ports of clients if nothing else would send them to another member, as with DNS round robin. A
// browser tries the next address after a refused connection, but not after a 503. Emulated WebSockets need the ports.
//
// A gradual drain relies on whoever polls /ready. One that finishes calls has given a load balancer its time by now.
func (d *drain) closePorts(ctx context.Context, finishes bool) {
	g := d.running()
	if ready, _ := g.members.Takers(); ready == 0 || d.portsClosed.Load() ||
		g.tunnels.Inside() || !finishes && g.members.Own.Probes.AreRegular() || session.HasEmulations(ctx, d.workers()) {
		return
	}
	// A draining balancer still redirects, and may be the only one. But it refuses the clients that it would have to relay.
	if members.UsesBalancer(g.cfg) && !(finishes && members.HasRoundRobinBalancers(ctx, g.cfg, g.names)) {
		return
	}
	d.setPortsClosed(true)
	d.log.Info("client ports closed", "reason", "new clients have to try another address")
	tasks.Pause(ctx, handshakeTime)
}

// followTakers reopens the ports while no other member takes clients, and closes them when one does again. It ends with ctx.
func (d *drain) followTakers(ctx context.Context, finishes bool) {
	for wasLast := false; ctx.Err() == nil; tasks.Pause(ctx, draining.Interval) {
		ready, _ := d.running().members.Takers()
		switch {
		case ready == 0 && d.portsClosed.Load():
			d.setPortsClosed(false)
			d.log.Warn("client ports reopened", "reason", "no other member accepts clients")
		case ready > 0 && wasLast:
			d.closePorts(ctx, finishes)
		}
		wasLast = ready == 0
	}
}

// closeRoutes refuses new sessions, and waits for the handshakes under way. A client whom a loop has taken from a tunnel
// before it knew of the drain is among these.
func (d *drain) closeRoutes(ctx context.Context) {
	if d.running().tunnels.Inside() {
		d.settle(ctx)
	}
	d.refuseNew(true)
	session.CloseThose(d.workers(), wsproto.CodeGoingAway, front.IsDrainedHandshake)
	d.settle(ctx)
}

// closeIdle closes idle HTTP connections.
func (d *drain) closeIdle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastFlush)
	defer cancel()
	_, _ = d.running().listeners.CloseIdle(ctx) // if a loop is too busy, its connections close behind their next response
}

// lastFlush is how long the sessions still open at the end of a drain have to
// take their close code.
const lastFlush = time.Second

// settle waits until each loop has ended what it was about, so that handshakes
// that were let in are sessions. It gives up on a loop after lastFlush.
func (d *drain) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastFlush)
	defer cancel()
	done := make(chan struct{}, len(d.running().listeners.Workers))
	for _, w := range d.running().listeners.Workers {
		w.Loop.Post(func() { done <- struct{}{} })
	}
	for range d.running().listeners.Workers {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// takerWait is how long a drain sends nobody away while the other members are up, but none can take clients yet.
const takerWait = 5 * time.Second

// sendAway has the clients leave at the rate that the others can take, or faster if that would use more than half of the
// time until the deadline. Clients that can move are asked to, as long as there is a member to move to. HTTP requests are
// left to finish, and congested clients to catch up. It returns when done reports true, or at the deadline.
func (d *drain) sendAway(ctx context.Context, deadline time.Time, done func(context.Context) bool) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	schedule := draining.NewSchedule(deadline, d.running().services.open())
	for began := time.Now(); ctx.Err() == nil && !done(ctx); tasks.Pause(ctx, draining.Interval) {
		d.detachSlice()
		var spared session.Filter
		if time.Since(began) < time.Until(deadline) { // the second half is for their closing handshakes
			spared = session.Session.HasBacklog
		}
		switch ready, delayed := d.takers(); {
		case d.running().members.Alone():
			d.leaveSlice(schedule.Batch(1), ready > 0, spared) // there is nobody to be spared
		case ready > 0 || delayed == 0 || time.Since(began) > takerWait:
			d.leaveSlice(schedule.Batch(ready), ready > 0, spared)
		}
	}
}

// keepAliveGrace is how long a drain that lets calls finish leaves idle HTTP connections open. One that is in use closes
// after its next response meanwhile, so that no request crosses the close.
const keepAliveGrace = time.Second

// letFinish leaves the sessions open until only the time remains that is needed to end the rest at the rate of sendAway.
// Clients that lose nothing by a move are asked at once. It returns when no session is left, or at the deadline.
func (d *drain) letFinish(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	schedule := draining.NewSchedule(deadline, d.running().services.open())
	for ; ctx.Err() == nil && !d.isEmpty(ctx); tasks.Pause(ctx, draining.Interval) {
		ready, _ := d.takers()
		open, batch := d.running().services.open(), schedule.Batch(max(ready, 1))
		if !schedule.MustMove(open, batch) && d.running().members.IsRollingOut(d.minLinger()) {
			continue // clients might have to move again
		}
		d.detachSlice()
		switch {
		case schedule.MustClose(open, batch):
			d.leaveSlice(batch, ready > 0, nil)
		case ready == 0:
		case schedule.MustMove(open, batch):
			session.MoveSome(d.workers(), batch)
		default:
			session.MoveUnlessResumable(d.workers(), batch)
		}
	}
}

// isEmpty reports whether no session is left, HTTP requests included.
func (d *drain) isEmpty(context.Context) bool { return d.running().services.open() == 0 }

// hasOnlyRequests reports whether the sessions that are left are all HTTP requests.
func (d *drain) hasOnlyRequests(ctx context.Context) bool {
	return session.HasOnlyRequests(ctx, d.workers())
}

func (d *drain) workers() []*session.Worker { return d.running().traffic.Sessions }

// firstRequestWait is how long a shutdown waits for the first request of a connection that it has accepted. Browsers
// open connections that they never use.
const firstRequestWait = time.Second

// finishRequests waits until the requests in flight have finished and the clients have received all that was sent to
// them, or until the deadline. The listeners are closed by now.
func (d *drain) finishRequests(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for began := time.Now(); ; tasks.Pause(ctx, draining.Interval) {
		d.leaveSlice(math.MaxInt/2, false, nil) // a request may have become a WebSocket
		d.detachSlice()
		open := d.running().services.open()
		left, err := d.running().listeners.CloseIdle(ctx)
		if err != nil || open+left.Active == 0 && (left.New == 0 || time.Since(began) > firstRequestWait) {
			return
		}
	}
}

// moveAway asks the clients that can move to do so, at the rate that the others can take, and
// closes nobody. Who is in the middle of a message is asked later. It ends when no session is left.
func (d *drain) moveAway(ctx context.Context, move func([]*session.Worker, int)) {
	for d.running().services.open() > 0 && ctx.Err() == nil {
		ready, _ := d.takers()
		move(d.workers(), draining.Batch*ready)
		tasks.Pause(ctx, draining.Interval)
	}
}

// leaveSlice has about n clients leave.
func (d *drain) leaveSlice(n int, move bool, spared session.Filter) {
	code := wsproto.Code(d.running().cfg.Gateway.DrainCloseCode)
	if move {
		session.SendAway(d.workers(), n, code, spared)
	} else {
		session.CloseSome(d.workers(), n, code, spared)
	}
}

// detachSlice disconnects some clients whose sessions a gateway behind this one keeps, if another member can take them.
func (d *drain) detachSlice() {
	ready, _ := d.takers()
	session.DetachSome(d.workers(), draining.Batch*ready, wsproto.CodeGoingAway)
}

// takers is [members.State.Takers]. Other inner gateways need be no members, and count as one.
func (d *drain) takers() (ready, delayed int) {
	g := d.running()
	ready, delayed = g.members.Takers()
	if ready == 0 && g.tunnels.Relieved() {
		ready = 1
	}
	return ready, delayed
}

// closeRest closes whatever is open at the deadline, except requests younger than minAge, and then waits for lastFlush
// at most.
func (d *drain) closeRest(ctx context.Context, minAge time.Duration) {
	if ctx.Err() != nil || d.running().services.open() == 0 {
		return
	}
	code := wsproto.Code(d.running().cfg.Gateway.DrainCloseCode)
	_ = session.WalkAll(ctx, d.workers(), func(w *session.Worker, c session.Session) bool { // fails only with ctx
		if !w.IsRecentRequest(c, minAge) {
			session.CloseNow(c, code)
		}
		return true
	})
	ctx, cancel := context.WithTimeout(ctx, lastFlush)
	defer cancel()
	for d.running().services.open() > 0 && ctx.Err() == nil {
		for _, w := range d.running().listeners.Workers {
			w.Loop.Post(func() { w.CloseSome(math.MaxInt, code) })
		}
		tasks.Pause(ctx, flushPoll)
	}
}

// flushPoll is how often closeRest looks whether it is done.
const flushPoll = 20 * time.Millisecond
