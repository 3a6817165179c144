package gateway

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/rebalance"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A rebalancer carries out the plan of package rebalance. It outlasts reloads, so that they neither start nor repeat one.
type rebalancer struct {
	once     sync.Once
	isActive atomic.Bool
}

// start runs the rebalancer from the first generation that needs it.
func (r *rebalancer) start(g *Gateway) {
	g.members.Table.NoLoadRelays.Store(g.cfg.Gateway.RebalancesAll) // relaying a closed client would not relieve this member
	if s := g.shared; g.cfg.Gateway.RebalancesAll && g.members.Joined != nil {
		r.once.Do(func() {
			s.lifetime.Go(func() { _ = s.panics.Run("rebalancing", func() error { r.run(s.lifetime.Ctx, s); return nil }) })
		})
	}
}

func (r *rebalancer) run(ctx context.Context, s *shared) {
	tasks.Pause(ctx, 3*rebalance.Tick) // after an upgrade, the other members must see this one join, as its new planner does
	planner := rebalance.Planner{Self: s.current.Load().members.ID, Report: func(e rebalance.Event) { s.current.Load().log.Info(string(e)) }}
	for ; ctx.Err() == nil; tasks.Pause(ctx, rebalance.Tick) {
		g := s.current.Load()
		var own members.Share
		if g.cfg.Gateway.RebalancesAll {
			n, err := session.CountReturnable(ctx, g.traffic.Sessions, front.IsServedWebSocket)
			if err != nil {
				continue
			}
			own = members.Share{WebSockets: n, Weight: memberWeight(g.cfg)}
		}
		list, isSteady := g.members.ExchangeShares(own)
		if n := planner.Step(list, isSteady, g.cfg.Gateway.RebalanceRate); n > 0 {
			_ = session.SendBackNewest(ctx, g.traffic.Sessions, n, front.CanRebalance) // fails only in a shutdown
		}
		r.isActive.Store(planner.IsActive())
	}
}

// memberWeight is the highest kz:weight if a balancer goes by weights, and otherwise 1.
func memberWeight(c *conf.Config) int {
	weight := 1
	if slices.ContainsFunc(c.Services, func(s *conf.Service) bool { return s.Type == "balancer" && s.Balancer.Policy == balance.Weighted }) {
		for _, s := range c.Services {
			weight = max(weight, s.Weight)
		}
	}
	return weight
}

// releaseFollowers sends clients that follow redirects back to the balancers, unless the rebalancer is using the rate.
func (g *Gateway) releaseFollowers(surplus int) {
	if rate := g.cfg.Gateway.RebalanceRate; rate > 0 && !g.rebalancer.isActive.Load() {
		session.Release(g.traffic.Sessions, surplus, rate)
	}
}
