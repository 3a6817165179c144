package admin

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
)

// Reconfigure applies a reloaded configuration to s. It takes the data sources, the metrics and the access rules from
// o. Listeners, event streams, logins and history are unchanged.
func (s *Server) Reconfigure(o Options) {
	o.complete()
	removed := s.current.Load().removed.Next(metrics.Read(s.current.measure), o.Metrics...)
	s.current.Store(&generation{o, removed})
	s.Control.Reconfigure(o.Users, o.TokenFile, o.Hosts)
}

// current forwards each call to the data sources, such as [Sessions], of the most recently loaded configuration.
type current struct{ atomic.Pointer[generation] }

type generation struct {
	Options
	removed *metrics.Baseline // the counters of objects that reloads have removed
}

// follow stores o in c as the initial configuration. It returns a copy of o whose data sources forward through c, so
// that they stay up to date after a reload.
func (c *current) follow(o Options) Options {
	c.Store(&generation{Options: o})
	o.Members, o.Services, o.Balancer, o.Sessions, o.Tunnels, o.Settings, o.Steering = c, c, c, c, c, c, c
	o.Condition, o.Doctor, o.Troubles, o.Metrics, o.Users = c, c, c, []metrics.Source{c.measure}, nil
	return o
}

func (c *current) measure(e metrics.Emitter) {
	o := c.Load()
	for _, source := range o.Metrics {
		source(e)
	}
	o.removed.Measure(e)
}

// A GossipMeter is a [Members] that has gossip metrics. Alarms read these separately, to avoid gathering the metrics of
// every service.
type GossipMeter interface{ Measure(metrics.Emitter) }

func (c *current) measureGossip(e metrics.Emitter) {
	if members, ok := c.Load().Members.(GossipMeter); ok {
		members.Measure(e)
	}
}

func (c *current) Self() api.Member     { return c.Load().Members.Self() }
func (c *current) Others() []api.Member { return c.Load().Members.Others() }

func (c *current) ShowOutcomes(list []api.Member) { c.Load().Members.ShowOutcomes(list) }
func (c *current) Cluster() string                { return c.Load().Members.Cluster() }
func (c *current) Dial(ctx context.Context, id string) (net.Conn, error) {
	return c.Load().Members.Dial(ctx, id)
}

func (c *current) Services() []api.Service                    { return c.Load().Services.Services() }
func (c *current) Balancers() []api.BalancerURI               { return c.Load().Balancer.Balancers() }
func (c *current) Explain(q api.Question) (api.Choice, error) { return c.Load().Balancer.Explain(q) }
func (c *current) Tunnels() []api.Tunnel                      { return c.Load().Tunnels.Tunnels() }
func (c *current) Configuration() api.Configuration           { return c.Load().Settings.Configuration() }
func (c *current) Defaults() []api.Setting                    { return c.Load().Settings.Defaults() }
func (c *current) Certificates() []api.Certificate            { return c.Load().Settings.Certificates() }

func (c *current) Each(ctx context.Context, clients func(id uint32) bool, yield func([]api.Session) bool) error {
	return c.Load().Sessions.Each(ctx, clients, yield)
}

func (c *current) Close(ctx context.Context, ids []uint32, code uint16) (int, error) {
	return c.Load().Sessions.Close(ctx, ids, code)
}

func (c *current) Alive(ctx context.Context) error           { return c.Load().Condition.Alive(ctx) }
func (c *current) Serving() error                            { return c.Load().Condition.Serving() }
func (c *current) HasBackends() error                        { return c.Load().Condition.HasBackends() }
func (c *current) Ready(poller netip.Addr) error             { return c.Load().Condition.Ready(poller) }
func (c *current) Examine(ctx context.Context) []api.Finding { return c.Load().Doctor.Examine(ctx) }
func (c *current) Troubles(now time.Time) []api.Trouble      { return c.Load().Troubles.Troubles(now) }

func (c *current) ExplainRequest(q api.Inquiry) (*api.Explanation, error) {
	return c.Load().Doctor.ExplainRequest(q)
}

func (c *current) PlanDrain(deadline time.Duration) (api.DrainPlan, error) {
	return c.Load().Steering.PlanDrain(deadline)
}

func (c *current) Drain(deadline time.Duration, force bool) error {
	return c.Load().Steering.Drain(deadline, force)
}
func (c *current) Undrain() error                 { return c.Load().Steering.Undrain() }
func (c *current) Quit()                          { c.Load().Steering.Quit() }
func (c *current) StartService(name string) error { return c.Load().Steering.StartService(name) }
func (c *current) StopService(name string) error  { return c.Load().Steering.StopService(name) }
func (c *current) BackEnd(typed string) string    { return c.Load().Steering.BackEnd(typed) }
func (c *current) Forget(id string) error         { return c.Load().Steering.Forget(id) }

func (c *current) Enable(balancer, target string, enabled bool) error {
	return c.Load().Steering.Enable(balancer, target, enabled)
}

func (c *current) SharedDrains() Drains { return c.Load().Steering.SharedDrains() }

func (c *current) DrainBackEnd(uri, service string, deadline time.Duration, force bool) error {
	return c.Load().Steering.DrainBackEnd(uri, service, deadline, force)
}

func (c *current) UndrainBackEnd(uri, service string) (string, error) {
	return c.Load().Steering.UndrainBackEnd(uri, service)
}
