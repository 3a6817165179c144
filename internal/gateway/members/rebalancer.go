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
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A rebalancer closes the clients that the [RebalancePlanner] decides to move. It survives configuration reloads, so
// that a reload neither starts nor repeats a rebalancing.
type rebalancer struct {
	once     sync.Once
	isActive atomic.Bool
	released atomic.Int64 // released clients that have not yet been reported to the pacer

	mu    sync.Mutex // two generations overlap during a reload
	pacer RebalancePacer
}

// start starts the rebalancer's goroutine if m's configuration enables it and it is not already running.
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
	// Wait before the first report, so that after a binary upgrade the other members treat this one as newly joined, as
	// its new planner does.
	tasks.Pause(ctx, 3*RebalanceTick)
	planner := RebalancePlanner{Self: s.ID, Report: func(e RebalanceEvent) { log.Info(string(e)) }}
	for ; ctx.Err() == nil; tasks.Pause(ctx, RebalanceTick) {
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
		list = allowForVerdicts(list, s.Table.Avoids)
		isSteady = isSteady && !m.IsRollingOut(c.Gateway.DrainLinger)
		if n := planner.Step(list, isSteady, c.Gateway.RebalanceRate); n > 0 {
			_ = session.SendBackNewest(ctx, workers, n, front.CanRebalance) // fails only in a shutdown
		}
		s.rebalancer.isActive.Store(planner.IsActive())
	}
}

// allowForVerdicts adjusts the list of members so that rebalancing moves no clients to a member that balancers avoid as
// unhealthy. If such a member has lost most of its clients, it is removed, so that its recovery counts as a join.
// Otherwise it is marked as full, because being avoided must not by itself cause clients to be closed.
func allowForVerdicts(all []MemberLoad, isAvoided func(id string) bool) (list []MemberLoad) {
	total := 0
	for _, m := range all {
		total += m.Clients
	}
	for _, m := range all {
		if isAvoided(m.ID) {
			if 4*len(all)*m.Clients < total { // under a quarter of the mean
				continue
			}
			m.IsFull = true
		}
		list = append(list, m)
	}
	return list
}

// memberWeight returns the highest kz:weight in c if a balancer uses the weighted policy, and otherwise 1.
func memberWeight(c *conf.Config) int {
	weight := 1
	if slices.ContainsFunc(c.Services, func(s *conf.Service) bool { return s.Type == "balancer" && s.Balancer.Policy == balance.Weighted }) {
		for _, s := range c.Services {
			weight = max(weight, s.Weight)
		}
	}
	return weight
}

// releaseFollowers sends surplus clients that follow redirects back to the balancers. It sends none while the
// rebalancer is active, because both draw on the same rate limit.
func (r *rebalancer) releaseFollowers(m *Members, workers []*session.Worker) {
	rate, surplus := m.Config.Gateway.RebalanceRate, 0
	if rate <= 0 {
		return
	}
	if !r.isActive.Load() {
		surplus = m.Table.Surplus()
	}
	session.Release(workers, surplus, min(r.pace(m, surplus), rate), &r.released)
}

// pace returns how many clients that follow redirects may be released now.
func (r *rebalancer) pace(m *Members, surplus int) int {
	var list []MemberLoad
	for _, p := range m.Table.Peers() {
		list = append(list, MemberLoad{ID: p.Member, Clients: p.Conns, IsUnproven: p.IsUnproven, IsFailing: p.IsFailing})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pacer.Self = m.ID
	return r.pacer.Step(list, surplus, int(r.released.Swap(0)))
}
