package gateway

// release gives what sends clients back to the balancers when this member has more than its share; nil if it keeps them.
func (g *Gateway) release() func(surplus int) {
	rate := g.cfg.Gateway.RebalanceRate
	if rate == 0 {
		return nil
	}
	return func(surplus int) {
		workers := g.listeners.Workers
		for i, w := range workers {
			if share, most := (surplus+i)/len(workers), (rate+i)/len(workers); min(share, most) > 0 {
				w.Loop.Post(func() { w.Release(min(share, most+w.Leaving())) })
			}
		}
	}
}
