//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"context"
	"crypto/tls"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/recovery"
)

func TestRecoveryOfTLSHandshakes(t *testing.T) { recoverHandshakes(t, false) }

func TestRecoveryOfTLSHandshakesToABackend(t *testing.T) { recoverHandshakes(t, true) }

// A handshake computes twice, and waits for its peer in between. Every other client of a server resumes a session.
func recoverHandshakes(t *testing.T, isClient bool) {
	const cores, roundTrip = 2, 100 * time.Millisecond
	scenario := recovery.Scenario{Capacity: 50, Timeout: time.Second, ServiceTime: 20 * time.Millisecond, Workers: cores}
	recovery.Run(t, scenario, func(_ *testing.T, cpu *recovery.Server) recovery.Attempt {
		s := NewHandshaker(new(tls.Config), HandshakeOptions{Max: cores, Client: isClient}).slots
		var clients atomic.Uint32
		return func(ctx context.Context) bool {
			l, started := lane(clients.Add(1)%uint32(numLanes)), make(chan bool, 1)
			if isClient {
				l = laneFull
			}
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
