package drain

import (
	"context"
	"math"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// withdraw tells balancers and the outer gateways of reverse tunnels to send clients elsewhere. It also ends HTTP
// keep-alive.
func (d *Drainer) withdraw() {
	d.target.SetLeaving(true)
	d.target.Running().Members.Own.Publish(balance.Draining)
	d.target.Running().Tunnels.Drain(true)
}

// RefuseNewSessions refuses new sessions, and waits for the handshakes in progress. Those include clients that arrived
// through a reverse tunnel just before the drain.
func (d *Drainer) RefuseNewSessions(ctx context.Context) {
	if d.target.Running().Tunnels.IsInner() {
		d.settle(ctx)
	}
	d.target.SetRefusing(true)
	session.CloseMatching(d.target.Workers(), wsproto.CodeGoingAway, front.IsHandshakeOnDrainingRoute)
	d.settle(ctx)
}

// CloseIdle closes idle HTTP connections.
func (d *Drainer) CloseIdle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, finalFlushTimeout)
	defer cancel()
	_, _ = d.target.Running().Listeners.CloseIdle(ctx) // If a loop is too busy, its connections close after their next response.
}

// finalFlushTimeout is how long the sessions that are still open at the end of a drain have to receive their close
// code.
const finalFlushTimeout = time.Second

// settle waits until each loop has finished its current work, so that admitted handshakes have become sessions. It
// gives up after finalFlushTimeout.
func (d *Drainer) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, finalFlushTimeout)
	defer cancel()
	done := make(chan struct{}, len(d.target.Running().Listeners.Workers))
	for _, w := range d.target.Running().Listeners.Workers {
		w.Loop.Post(func() { done <- struct{}{} })
	}
	for range d.target.Running().Listeners.Workers {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// peerWait is the longest time for which a drain delays disconnecting clients because the other members are running,
// but none accepts clients yet.
const peerWait = 5 * time.Second

// sendAway disconnects clients in batches, at a rate that the other members can absorb, or faster if that would use
// more than half of the time until the deadline. Clients that support it are asked to reconnect to another member
// instead. HTTP requests may finish, and clients with unsent data get extra time. It returns when done reports true, or
// at the deadline.
func (d *Drainer) sendAway(ctx context.Context, deadline time.Time, done func(context.Context) bool) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	schedule := members.NewDrainSchedule(deadline, d.target.OpenSessions())
	for began := time.Now(); ctx.Err() == nil && !done(ctx); tasks.Pause(ctx, members.DrainInterval) {
		d.detachBatch()
		var spared session.Filter
		if time.Since(began) < time.Until(deadline) { // Congested clients are spared until halfway to the deadline.
			spared = session.Session.HasBacklog
		}
		switch ready, delayed := d.AvailableMembers(); {
		case d.target.Running().Members.Alone():
			d.dismissBatch(schedule.Batch(1), ready > 0, spared) // There is no other member to wait for.
		case ready > 0 || delayed == 0 || time.Since(began) > peerWait:
			d.dismissBatch(schedule.Batch(ready), ready > 0, spared)
		}
	}
}

// KeepAliveGrace is how long a drain in the mode "finish" waits before it closes idle HTTP connections. A busy
// connection closes after its next response meanwhile, which avoids a race between the close and a new request.
const KeepAliveGrace = time.Second

// letFinish lets sessions end by themselves, and starts closing them in batches as late as the deadline allows. Clients
// that can switch to another member without loss are asked to do so earlier. It returns when no session is left, or at
// the deadline.
func (d *Drainer) letFinish(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	schedule := members.NewDrainSchedule(deadline, d.target.OpenSessions())
	for ; ctx.Err() == nil && !d.isEmpty(ctx); tasks.Pause(ctx, members.DrainInterval) {
		ready, _ := d.AvailableMembers()
		open, batch := d.target.OpenSessions(), schedule.Batch(max(ready, 1))
		if !schedule.MustMove(open, batch) && d.target.Running().Members.IsRollingOut(d.minLinger()) {
			continue // During a rolling restart, a client might move to a member that is about to drain too.
		}
		d.detachBatch()
		switch {
		case schedule.MustClose(open, batch):
			d.dismissBatch(batch, ready > 0, nil)
		case ready == 0:
		case schedule.MustMove(open, batch):
			session.MoveSome(d.target.Workers(), batch)
		default:
			session.MoveUnlessResumable(d.target.Workers(), batch)
		}
	}
}

// isEmpty reports whether no session is left, HTTP requests included.
func (d *Drainer) isEmpty(context.Context) bool { return d.target.OpenSessions() == 0 }

// hasOnlyRequests reports whether the sessions that are left are all HTTP requests.
func (d *Drainer) hasOnlyRequests(ctx context.Context) bool {
	return session.HasOnlyRequests(ctx, d.target.Workers())
}

// firstRequestWait is how long a shutdown waits for the first request of a connection that it has accepted. Browsers
// open connections that they never use.
const firstRequestWait = time.Second

// finishRequests waits until the requests in flight have finished and the clients have received all that was sent to
// them, or until the deadline. The listeners are closed by now.
func (d *Drainer) finishRequests(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for began := time.Now(); ; tasks.Pause(ctx, members.DrainInterval) {
		d.dismissBatch(math.MaxInt/2, false, nil) // A request may have been upgraded to a WebSocket meanwhile.
		d.detachBatch()
		open := d.target.OpenSessions()
		left, err := d.target.Running().Listeners.CloseIdle(ctx)
		expectsRequest := left.New != 0 && time.Since(began) <= firstRequestWait
		isDone := open+left.Active == 0 && !expectsRequest
		if err != nil || isDone {
			return
		}
	}
}

// moveAway asks clients to reconnect to other members, at the rate that those can take, and closes none. A client in
// the middle of a message is asked later. It returns when no session is left, or when ctx ends.
func (d *Drainer) moveAway(ctx context.Context, move func([]*session.Worker, int)) {
	for d.target.OpenSessions() > 0 && ctx.Err() == nil {
		ready, _ := d.AvailableMembers()
		move(d.target.Workers(), members.DrainBatch*ready)
		tasks.Pause(ctx, members.DrainInterval)
	}
}

// dismissBatch closes about n sessions, except those that match spared. If move is set, clients that can move to
// another member are asked to do so instead.
func (d *Drainer) dismissBatch(n int, move bool, spared session.Filter) {
	code := wsproto.Code(d.target.Running().Config.Gateway.DrainCloseCode)
	if move {
		session.MoveOrCloseSome(d.target.Workers(), n, code, spared)
	} else {
		session.CloseSome(d.target.Workers(), n, code, spared)
	}
}

// detachBatch disconnects a batch of clients whose resumable sessions live on a gateway behind this one. They resume
// through another member.
func (d *Drainer) detachBatch() {
	ready, _ := d.AvailableMembers()
	session.DetachSome(d.target.Workers(), members.DrainBatch*ready, wsproto.CodeGoingAway)
}

// AvailableMembers returns how many other members can take clients now, and how many are up but cannot yet. Other
// gateways that serve the same reverse tunnels count as one ready member, even outside the cluster.
func (d *Drainer) AvailableMembers() (ready, delayed int) {
	g := d.target.Running()
	ready, delayed = g.Members.AvailablePeers()
	if ready == 0 && g.Tunnels.IsRedundant() {
		ready = 1
	}
	return ready, delayed
}

// closeRest closes the sessions that are still open at the deadline, except requests younger than minAge. It then waits
// at most finalFlushTimeout for them to end.
func (d *Drainer) closeRest(ctx context.Context, minAge time.Duration) {
	if ctx.Err() != nil || d.target.OpenSessions() == 0 {
		return
	}
	code := wsproto.Code(d.target.Running().Config.Gateway.DrainCloseCode)
	_ = session.WalkAll(ctx, d.target.Workers(), func(w *session.Worker, c session.Session) bool { // The walk fails only if ctx ends.
		if !w.IsRecentRequest(c, minAge) {
			session.CloseNow(c, code)
		}
		return true
	})
	ctx, cancel := context.WithTimeout(ctx, finalFlushTimeout)
	defer cancel()
	for d.target.OpenSessions() > 0 && ctx.Err() == nil {
		for _, w := range d.target.Running().Listeners.Workers {
			w.Loop.Post(func() { w.CloseSome(math.MaxInt, code) })
		}
		tasks.Pause(ctx, flushPoll)
	}
}

// flushPoll is how often the end of a drain checks whether the last sessions have closed.
const flushPoll = 20 * time.Millisecond
