package gateway

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/drain/draining"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// stopTimeout bounds the end of a gateway after its drain.
const stopTimeout = 5 * time.Second

// Shutdown drains g, and then stops it. The end of drain cuts the drain short, and ctx bounds only the stop. An error means
// that a part of g still runs.
func Shutdown(ctx, drain context.Context, g *Gateway) error {
	g.Drain(drain)
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return g.Stop(ctx)
}

// Drain is the graceful part of a shutdown. The member withdraws from the balancers, refuses new sessions, closes idle
// connections, and has its clients leave in slices, so that they do not all reach the other members at once. It listens
// until only HTTP requests are left, because an emulated client may need a connection to hear that it is over, and its own
// balancers send clients on meanwhile. Then it closes its listeners and lets the requests finish. Where only a
// refused connection sends clients elsewhere, it closes their ports earlier: see [drain.closePorts].
//
// At the drain timeout the remaining sessions get the close code at once and the remaining requests are aborted; with a
// timeout of zero that is all Drain does. It returns when nothing is left, lastFlush after the timeout, or with ctx. Stop
// cuts what is left then.
func (g *Gateway) Drain(ctx context.Context) {
	g.bulletin.Stops()
	d := g.drain
	drained := d.beginShutdown()
	d.withdraw()
	g.bulletin.Drains(g.Sessions())
	linger, timeout := d.shutdownLinger(drained)
	onlyRefusalHelps := d.LetsCallsFinish() && !g.members.Own.Probes.AreRegular() // a load balancer that polls needs the ports
	tasks.Pause(ctx, linger)
	if timeout > 0 && d.LetsCallsFinish() {
		d.closePorts(ctx, onlyRefusalHelps)
	}
	d.closeRoutes(ctx)
	d.closeIdle(ctx)
	g.bulletin.StopsServices()
	sessions := g.Sessions()
	deadline := time.Now().Add(timeout)
	g.relays.AnnounceStop(deadline, d.LetsCallsFinish())
	// Clients that cannot find another address must not keep the ports open for longer than closing them would have.
	closePorts := sync.OnceFunc(func() { d.closePorts(ctx, onlyRefusalHelps) })
	portsUntil := time.Now().Add(draining.NewSchedule(deadline, sessions).Longest(sessions))
	done := func(ctx context.Context) bool {
		onlyRequests := d.hasOnlyRequests(ctx)
		if !onlyRequests && time.Now().After(portsUntil) {
			closePorts()
		}
		return onlyRequests
	}
	if d.sendAway(ctx, deadline, done); time.Now().Before(deadline) {
		g.listeners.Close()
		d.finishRequests(ctx, deadline)
	}
	late := g.Sessions()
	d.closeRest(ctx, 0)
	g.listeners.Close()
	g.log.Info("drained", "sessions", sessions, "closed", max(0, sessions-late), "late", late, "left", g.Sessions())
	g.relays.Finish(ctx, deadline)
}

// Sessions is the number of open sessions.
func (g *Gateway) Sessions() int { return g.services.open() }

// Addrs lists the listening addresses.
func (g *Gateway) Addrs() []string { return g.listeners.Addrs() }

// Stop ends everything at once: listeners, sessions, membership. It returns
// when nothing of the gateway runs any more, or with ctx.
func (g *Gateway) Stop(ctx context.Context) error {
	if g.bulletin.Stopping.IsZero() {
		g.bulletin.Stops()
		g.bulletin.StopsServices()
	}
	err := g.stop(ctx)
	g.bulletin.Stopped()
	return err
}

func (g *Gateway) stop(ctx context.Context) error {
	g.management.visits.end()
	var errs []error
	files, closed := context.WithCancel(context.Background())
	go func() {
		defer closed()
		if g.acme != nil {
			g.acme.Close()
		}
		g.stores.Close()
	}()
	for _, s := range g.services.list {
		s.stop()
		s.presence.set(false, byProcess)
	}
	g.listeners.Close()
	g.listeners.CloseDatagrams()
	g.stopListeners(ctx)
	g.tunnels.Stop()
	if e := g.listeners.Engine; e != nil {
		errs = append(errs, e.Stop(ctx))
	}
	if !g.bulletin.Stopping.IsZero() {
		g.bulletin.StoppedServices()
	}
	if g.members.Joined != nil {
		g.members.Leave(ctx)
	}
	groups := []*tasks.Group{g.tasks, g.lifetime}
	for _, group := range groups {
		group.Cancel()
	}
	g.names.Stop()
	for _, group := range groups {
		group.End()
	}
	g.logins.End()
	select {
	case <-files.Done():
	case <-ctx.Done():
	}
	if files.Err() == nil { // a folder on a network may keep its reader for ever
		errs = append(errs, errors.New("the certificate directory is not responding"))
	}
	return errors.Join(errs...)
}

// stopListeners waits for answers under way.
// Half of the time is kept for the loops and the cluster.
func (g *Gateway) stopListeners(ctx context.Context) {
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/2)
		defer cancel()
	}
	g.listeners.Stop(ctx)
}
