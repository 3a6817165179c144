//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
)

const (
	// idleRoomPercent of the descriptors and the memory that other conns leave may go to idle ones. The rest is for the
	// clients that arrive while idle conns are being evicted.
	idleRoomPercent = 75
	// idlePortsPercent of the ephemeral ports may go to idle conns, which may all have the same destination.
	idlePortsPercent = 60
	// timeWaitPercent of the ports for one destination may enter TIME_WAIT in each timeWaitPeriod.
	timeWaitPercent = 10
	timeWaitPeriod  = time.Minute
	// ianaPorts is the size of the dynamic port range, for a system that does not report its own.
	ianaPorts = 16384
)

// idleConns accounts for the outgoing conns that are kept for reuse.
type idleConns struct {
	budget *transport.IdleBudget
	ports  int // ephemeral ports at the start

	seed     maphash.Seed
	timeWait [256]struct{ period, count atomic.Int64 } // by a hash of the destination
}

func (e *Engine) startIdleBudget() {
	e.idle.ports, e.idle.seed = cmp.Or(EphemeralPorts().Size, ianaPorts), maphash.MakeSeed()
	e.idle.budget = transport.NewIdleBudget(len(e.loop), func(loop int, task func()) bool { return e.loop[loop].Post(task) }, e.idleLimit)
}

// IdleBudget returns the budget of the outgoing conns that are kept for reuse. They do not make the engine
// [Engine.Full], and it evicts them as other conns need their room. It may also be called on a loop.
func (e *Engine) IdleBudget() *transport.IdleBudget { return e.idle.budget }

// idleLimit returns how many conns may be idle while n are.
func (e *Engine) idleLimit(n int) int {
	room := min(e.unused(), e.limits.sockets.Load()-int64(e.Sockets())) + int64(n)
	return int(min(room*idleRoomPercent, int64(e.idle.ports)*idlePortsPercent) / 100)
}

// ReserveTimeWait reports whether another idle conn to addr may be closed in order, which blocks its port for a minute.
// If not, the caller resets it. It may also be called on a loop.
func (e *Engine) ReserveTimeWait(addr netip.AddrPort) bool {
	if !isTCP(addr) {
		return true
	}
	closes := &e.idle.timeWait[uint8(maphash.Comparable(e.idle.seed, addr))]
	if period := int64(e.elapsed() / timeWaitPeriod); closes.period.Swap(period) != period {
		closes.count.Store(0)
	}
	return closes.count.Add(1) <= int64(e.idle.ports*timeWaitPercent/100)
}
