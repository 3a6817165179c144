package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sync/singleflight"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A condition answers liveness and readiness probes. It implements [admin.Condition].
type condition struct {
	tasks    *tasks.Group
	panics   *panics.Catcher
	sessions []*session.Worker
	own      *members.Advert
	stores   *trust.Stores
	services *services
	pulse    singleflight.Group // pulse merges concurrent liveness checks; see Alive.
}

// Alive returns an error unless all event loops respond. Concurrent calls share one check.
func (c *condition) Alive(ctx context.Context) error {
	answer := c.pulse.DoChan("", func() (any, error) { return nil, c.panics.Run("liveness check of the event loops", c.touchLoops) })
	select {
	case a := <-answer:
		return a.Err
	case <-ctx.Done():
		return errors.New("an event loop is not responding")
	}
}

// touchLoops waits until every event loop has responded, or the gateway stops.
func (c *condition) touchLoops() error {
	done := make(chan struct{}, len(c.sessions))
	for i, w := range c.sessions {
		if !w.Loop.Post(func() { done <- struct{}{} }) {
			return fmt.Errorf("event loop %d has ended", i)
		}
	}
	for range c.sessions {
		select {
		case <-done:
		case <-c.tasks.Ctx.Done():
			return errors.New("the member has stopped")
		}
	}
	return nil
}

// Serving implements [admin.Condition].
func (c *condition) Serving() error {
	if c.own.Now() == api.Starting {
		return errors.New("the member is starting")
	}
	if c.services.drain.IsComplete() {
		return errors.New("the member has drained")
	}
	return nil
}

// HasBackends implements [admin.Condition].
func (c *condition) HasBackends() error { return c.services.hasBackends() }

// Ready implements [admin.Condition]. A member is ready even if it lacks a reverse tunnel, because the gateways that
// open tunnels may have to connect through the very load balancer that is polling.
func (c *condition) Ready(poller netip.Addr) error {
	state := c.own.Now()
	if state == api.Starting {
		return errors.New("the member is starting")
	}
	if err := c.stores.Ready(); err != nil && state == api.Up {
		return err
	}
	c.own.Probes.Record(poller) // Record only now, because a script that polls during the start is not a load balancer.
	switch state {
	case api.Up:
		return nil
	case api.Full:
		return errors.New("the member is at capacity")
	case api.Draining:
		return errors.New("the member is draining")
	}
	return errors.New("the member is about to stop")
}
