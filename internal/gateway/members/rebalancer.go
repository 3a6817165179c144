package members

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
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
func (r *rebalancer) start(m *Members, workers []*session.Worker) {
	isOn := m.Config.Gateway.RebalancesAll
	m.Table.NoLoadRelays.Store(isOn) // relaying a closed client would not relieve this member
	if !isOn {
		return
	}
	s, ctx, log, panics := m.State, m.Lifetime.Ctx, m.Log, m.Panics // the goroutine must not hold on to m
	r.once.Do(func() {
		m.Lifetime.Go(func() { _ = panics.Run("rebalancing", func() error { s.rebalance(ctx, log, workers); return nil }) })
	})
}

func (s *State) rebalance(ctx context.Context, log *slog.Logger, workers []*session.Worker) {
	tasks.Pause(ctx, 3*rebalance.Tick) // after an upgrade, the other members must see this one join, as its new planner does
	planner := rebalance.Planner{Self: s.ID, Report: func(e rebalance.Event) { log.Info(string(e)) }}
	for ; ctx.Err() == nil; tasks.Pause(ctx, rebalance.Tick) {
		s.mu.Lock()
		m, c := s.active, s.active.Config
		s.mu.Unlock()
		var own Share
		if c.Gateway.RebalancesAll {
			n, err := session.CountReturnable(ctx, workers, front.IsServedWebSocket)
			if err != nil {
				continue
			}
			own = Share{WebSockets: n, Weight: memberWeight(c)}
		}
		list, isSteady := s.exchangeShares(own)
		isSteady = isSteady && !m.IsRollingOut(c.Gateway.DrainLinger)
		if n := planner.Step(list, isSteady, c.Gateway.RebalanceRate); n > 0 {
			_ = session.SendBackNewest(ctx, workers, n, front.CanRebalance) // fails only in a shutdown
		}
		s.rebalancer.isActive.Store(planner.IsActive())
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
func (r *rebalancer) releaseFollowers(m *Members, workers []*session.Worker) {
	if rate := m.Config.Gateway.RebalanceRate; rate > 0 && !r.isActive.Load() {
		session.Release(workers, m.Table.Surplus(), rate)
	}
}
