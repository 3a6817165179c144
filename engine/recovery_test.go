//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/recovery"
)

// A handshake computes twice, and waits for its client in between. Every other client resumes a session.
func TestRecoveryOfTLSHandshakes(t *testing.T) {
	const cores, roundTrip = 2, 100 * time.Millisecond
	scenario := recovery.Scenario{Capacity: 50, Timeout: time.Second, ServiceTime: 20 * time.Millisecond, Workers: cores}
	recovery.Run(t, scenario, func(_ *testing.T, cpu *recovery.Server) recovery.Attempt {
		s := &slots{free: cores}
		var clients atomic.Uint32
		return func(ctx context.Context) bool {
			l, started := lane(clients.Add(1)%uint32(numLanes)), make(chan bool, 1)
			entry := s.submit(fakeJob(func() { started <- true }), l)
			if !recovery.Await(ctx, started) && s.withdraw(entry, l) {
				return false
			}
			cpu.Work()
			s.yield()
			time.Sleep(roundTrip)
			s.resume()
			cpu.Work()
			s.finish()
			return true
		}
	})
}
