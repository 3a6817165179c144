package httpproxy

// CloseIdle closes the idle connections to backends that are drained. Safe for any goroutine.
func (h *Handler) CloseIdle() {
	if h.o.Workers == nil {
		return
	}
	for _, w := range h.o.Workers() {
		w.Loop.Post(h.pools[w.Index].closeDrained)
	}
}

func (p *pool) closeDrained() {
	for i := len(p.idle) - 1; i >= 0; i-- {
		if c := p.idle[i]; c.lease.Backend().Drained() {
			c.leave()
		}
	}
}

// TargetOf returns the index of the backend that serves a request, or -1. served is what [session.Served] returns for
// the request, on whose loop TargetOf must be called.
func (h *Handler) TargetOf(served any) int {
	if v, ok := served.(visitor); ok && v.h == h && v.lease.Endpoint() != nil {
		return v.lease.Backend().Index
	}
	return -1
}
