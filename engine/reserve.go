//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// What is kept for a client without a connection counts toward the limits as if it had one. These methods are safe for
// any goroutine.

// ReserveBytes adds n to the bytes of all send queues. n may be negative.
func (e *Engine) ReserveBytes(n int) { e.pending.Add(int64(n)) }

// QueuedBytes returns the bytes of all send queues, and their limit.
func (e *Engine) QueuedBytes() (used, limit int64) { return e.pending.Load(), e.limits.pending.Load() }

// ReserveConns adds n to the connections that make the engine [Engine.Overbooked]. n may be negative.
func (e *Engine) ReserveConns(n int) { e.reserved.Add(int64(n)) }

// Overbooked reports whether a reserved connection has to be given up to stay within MaxConns.
func (e *Engine) Overbooked() bool {
	reserved := e.reserved.Load()
	if reserved == 0 {
		return false
	}
	excess := e.held() + reserved - e.limits.conns.Load()
	return excess > 0 && excess > int64(e.idle.budget.Len())
}
