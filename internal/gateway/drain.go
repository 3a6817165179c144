package gateway

import (
	"context"
	"log/slog"
	"math"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// A drain has clients leave: at the end of the member, or because an operator wants it. It goes on through reloads, and
// each of its steps applies to the generation that is running then.
type drain struct {
	*shared
	log      *slog.Logger
	pausing  pausing
	emptying emptying
}

func (d *drain) running() *Gateway { return d.current.Load() }

// withdraw tells those who send clients here to send them elsewhere: balancers, and outer gateways.
func (d *drain) withdraw() {
	d.running().members.Own.Publish(balance.Draining)
	d.running().tunnels.Drain(true)
}

// closeRoutes refuses new sessions, closes idle HTTP connections, and waits for the handshakes under way. A client whom a loop has taken from a tunnel
// before it knew of the drain is among these.
func (d *drain) closeRoutes(ctx context.Context) {
	if d.running().tunnels.Inside() {
		d.settle(ctx)
	}
	d.refuseNew(true)
	d.settle(ctx)
	ctx, cancel := context.WithTimeout(ctx, lastFlush)
	defer cancel()
	_, _ = d.running().listeners.CloseIdle(ctx) // if a loop is too busy, its connections close behind their next response
}

// linger waits until others have heard that this member takes no new clients, so that clients redirected a moment ago
// still get in.
func (d *drain) linger(ctx context.Context) {
	wait := d.running().cfg.Gateway.DrainLinger
	if d.running().members.Alone() {
		wait = d.running().cfg.Gateway.DrainLingerAlone
	}
	tasks.Pause(ctx, wait)
}

// drainSlice is the pause between two slices of closes.
const drainSlice = 100 * time.Millisecond

// minSlice is how many clients leave in a slice at least, for each other member that takes
// them: 500 a second are a tenth of what one lets in on a core, and leave it most of its time
// where they come by TLS.
const minSlice = 50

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

// sendAway has the clients leave at the rate that the others can take, or faster if that would use more than half of the
// time until the deadline. Clients that can move are asked to, as long as there is a member to move to. HTTP requests are
// left to finish. It returns when done reports true, or at the deadline.
func (d *drain) sendAway(ctx context.Context, deadline time.Time, done func(context.Context) bool) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	slices := max(int(time.Until(deadline)/2/drainSlice), 1)
	least := (d.running().services.open() + slices - 1) / slices
	for ctx.Err() == nil && !done(ctx) {
		others := d.takers()
		taken := minSlice * others
		if d.running().members.Alone() {
			taken = minSlice // there is nobody to be spared
		}
		d.leaveSlice(max(least, taken), others > 0)
		tasks.Pause(ctx, drainSlice)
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
	for began := time.Now(); ; tasks.Pause(ctx, drainSlice) {
		d.leaveSlice(math.MaxInt/2, false) // a request may have become a WebSocket
		open := d.running().services.open()
		left, err := d.running().listeners.CloseIdle(ctx)
		if err != nil || open+left.Active == 0 && (left.New == 0 || time.Since(began) > firstRequestWait) {
			return
		}
	}
}

// moveAway asks the clients that can move to do so, at the rate that the others can take, and
// closes nobody. Who is in the middle of a message is asked later. It ends when no session is left.
func (d *drain) moveAway(ctx context.Context) {
	for d.running().services.open() > 0 && ctx.Err() == nil {
		session.MoveSome(d.workers(), minSlice*d.takers())
		tasks.Pause(ctx, drainSlice)
	}
}

// leaveSlice has about n clients leave.
func (d *drain) leaveSlice(n int, move bool) {
	code := wsproto.Code(d.running().cfg.Gateway.DrainCloseCode)
	if move {
		session.SendAway(d.workers(), n, code)
	} else {
		session.CloseSome(d.workers(), n, code)
	}
}

// takers is the number of other members that take clients. Other inner gateways need be no members, and count as one.
func (d *drain) takers() int {
	others := make(map[string]bool)
	for _, m := range d.running().members.Table.Snapshot() {
		for _, t := range m.Targets {
			if t.Member != d.running().members.ID && !t.LinkDown {
				others[t.Member] = true
			}
		}
	}
	if len(others) == 0 && d.running().tunnels.Relieved() {
		return 1
	}
	return len(others)
}

// closeRest closes whatever is open at the deadline, and then waits for lastFlush at most.
func (d *drain) closeRest(ctx context.Context) {
	if ctx.Err() != nil || d.running().services.open() == 0 {
		return
	}
	code := wsproto.Code(d.running().cfg.Gateway.DrainCloseCode)
	_ = session.WalkAll(ctx, d.workers(), func(_ *session.Worker, c session.Conversation) bool { // fails only with ctx
		session.CloseNow(c, code)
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
