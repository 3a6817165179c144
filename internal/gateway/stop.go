package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// stopTimeout is the time limit for stopping a gateway once it has been drained.
const stopTimeout = 5 * time.Second

// Shutdown drains g, and then stops it. Canceling the context drain cuts the drain short, and ctx bounds only the stop.
// An error means that a part of g is still running.
func Shutdown(ctx, drain context.Context, g *Gateway) error {
	g.Drain(drain)
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return g.Stop(ctx)
}

// Drain is the graceful part of a shutdown: see [drain.Drainer.Shutdown]. Stop aborts whatever it leaves open.
func (g *Gateway) Drain(ctx context.Context) { g.drain.Shutdown(ctx, g.bulletin) }

// Sessions is the number of open sessions.
func (g *Gateway) Sessions() int { return g.services.open() }

// Addrs lists the listening addresses.
func (g *Gateway) Addrs() []string { return g.listeners.Addrs() }

// Stop closes the listeners and sessions at once, and leaves the cluster. It returns when the gateway has fully
// stopped, or when ctx ends.
func (g *Gateway) Stop(ctx context.Context) error {
	if g.bulletin.Stopping.IsZero() {
		g.bulletin.LogStopping()
		g.bulletin.LogStoppingServices()
	}
	err := g.stop(ctx)
	g.bulletin.LogStopped()
	return err
}

func (g *Gateway) stop(ctx context.Context) error {
	g.management.CancelCenterRequests()
	var errs []error
	files, closed := context.WithCancel(context.Background())
	go func() {
		defer closed()
		if g.acme != nil {
			g.acme.Close()
		}
		g.stores.Close()
	}()
	for _, s := range g.services.withPools() {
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
		g.bulletin.LogStoppedServices()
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
	if files.Err() == nil { // A read from a network directory may block forever.
		errs = append(errs, errors.New("the certificate directory is not responding"))
	}
	return errors.Join(errs...)
}

// stopListeners waits for the responses in flight. It uses at most half of the remaining time, and leaves the rest for
// the loops and the cluster.
func (g *Gateway) stopListeners(ctx context.Context) {
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/2)
		defer cancel()
	}
	g.listeners.Stop(ctx)
}
