package gateway

import "github.com/kzfast/kzfast/internal/session"

// release gives what sends clients back to the balancers when this member has more than its share; nil if it keeps them.
func (g *Gateway) release() func(surplus int) {
	rate := g.cfg.Gateway.RebalanceRate
	if rate == 0 {
		return nil
	}
	return func(surplus int) { session.Release(g.traffic.Sessions, surplus, rate) }
}
