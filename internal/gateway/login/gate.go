package login

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/overload"
	"github.com/kzfast/kzfast/internal/util/pacing"
)

// A gate limits the logins at the servers of a realm: always to a fixed number, and to the adaptive limit of
// [pacing.Handshakes] during an overload. A realm is not told when a client leaves, so its evidence is the logins that
// time out in the queue. The limit then applies to every address. A gate is safe for any goroutine.
type gate struct {
	unanswered pacing.Handshakes

	mu      sync.Mutex
	free    int
	waiters overload.Queue[chan *pacing.Handshake]
}

func newGate(n int) *gate { return &gate{free: n} }

// acquire waits for a place, which the caller must release. It returns nil if ctx ends first.
func (g *gate) acquire(ctx context.Context) *pacing.Handshake {
	began, granted := time.Now(), make(chan *pacing.Handshake, 1)
	g.mu.Lock()
	entry := g.waiters.Push(granted)
	g.dispatch()
	g.mu.Unlock()
	select {
	case place := <-granted:
		return place
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.waiters.Remove(entry) {
		return <-granted
	}
	g.unanswered.TimedOut(netip.Addr{}, time.Since(began))
	return nil
}

func (g *gate) release(place *pacing.Handshake) {
	place.End()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.free++
	g.dispatch()
}

// dispatch gives the free places to waiters. It needs no timer, since every login has a timeout. Held lock: mu.
func (g *gate) dispatch() {
	for g.free > 0 && g.waiters.Len() > 0 {
		place := g.unanswered.Begin(netip.Addr{}, pacing.Limit{Adaptive: true, HasWaited: true})
		if place == nil {
			return
		}
		g.free--
		g.waiters.Pop() <- place
	}
}

// Waiting returns the number of waiting logins, and how long the oldest has waited.
func (g *gate) Waiting() (n int, delay time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.waiters.Len(), g.waiters.Delay()
}
