package httpproxy

import "github.com/kzfast/kzfast/internal/upstream"

// CloseIdle closes the idle connections to backends that are drained. Safe for any goroutine.
func (h *Handler) CloseIdle() {
	if h.o.Workers == nil {
		return
	}
	for _, w := range h.o.Workers() {
		w.Loop.Post(func() { h.poolOf(w).closeIdle((*upstream.Endpoint).Drained) })
	}
}

// Lease implements [upstream.Leaseholder].
func (c requestHandler) Lease() *upstream.Lease { return &c.lease }

// Lease implements [upstream.Leaseholder].
func (t *upgradeClaim) Lease() *upstream.Lease { return &t.lease }
