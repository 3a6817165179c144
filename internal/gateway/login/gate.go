package login

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

// assumedPatience is how long a client is assumed to wait for its login, since a realm is not told when a client
// disconnects.
const assumedPatience = loginTimeout / 4

// A loginLimiter limits the concurrent logins at the servers of a realm: always to a fixed number, and during an
// overload also to the adaptive limit of [pacing.Handshakes]. The adaptive limit relies on assumedPatience, so it
// applies only while logins time out in the queue, and then to all clients. It is safe for concurrent use.
type loginLimiter struct {
	unanswered pacing.Handshakes

	mu         sync.Mutex
	free       int
	timedOutAt time.Time // when a login last timed out while waiting for a slot
	waiters    pacing.WaitQueue[chan *pacing.Handshake]
}

func newLoginLimiter(n int) *loginLimiter { return &loginLimiter{free: n} }

// acquire waits for a slot, which the caller must release. It returns nil if ctx ends first.
func (g *loginLimiter) acquire(ctx context.Context) *pacing.Handshake {
	granted := make(chan *pacing.Handshake, 1)
	g.mu.Lock()
	entry := g.waiters.Push(granted)
	g.dispatch()
	g.mu.Unlock()
	select {
	case slot := <-granted:
		return slot
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.waiters.Remove(entry) {
		return <-granted
	}
	g.timedOutAt = time.Now()
	return nil
}

func (g *loginLimiter) release(slot *pacing.Handshake) {
	slot.End()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.free++
	g.dispatch()
}

// dispatch gives the free slots to waiters. It needs no timer, since every login has a timeout. The caller must hold
// g.mu.
func (g *loginLimiter) dispatch() {
	for g.free > 0 && g.waiters.Len() > 0 {
		isShedding := time.Since(g.timedOutAt) < loginTimeout
		slot := g.unanswered.Begin(netip.Addr{}, pacing.Limit{Adaptive: isShedding, IsShedding: isShedding, HasWaited: true})
		if slot == nil {
			return
		}
		g.free--
		g.waiters.Pop() <- slot
	}
}

// Waiting returns the number of waiting logins, and how long the oldest has waited.
func (g *loginLimiter) Waiting() (n int, delay time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.waiters.Len(), g.waiters.Delay()
}
