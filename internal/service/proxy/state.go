package proxy

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A State is the part of a proxy service that outlasts reloads. Each configuration has a [Service] of its own on top of
// it, and one of them is active.
type State struct {
	active    atomic.Pointer[Service]
	upstream  *upstream.State
	handovers HandoverStats
	pools     []pool       // by worker index; each touched on its loop only
	prepared  atomic.Int64 // connections that wait for a client
}

// NewState returns the state of a new service on that many event loops.
func NewState(loops int) *State {
	return &State{upstream: upstream.NewState(), pools: make([]pool, max(loops, 1))}
}

// Activate has s take the place of the service that has used its [State] so far. The loops are parked meanwhile.
func (s *Service) Activate() {
	s.active.Store(s)
	s.handovers.setLogger(s.o.Logger)
	if s.ownsPool() {
		s.upstreams.Activate()
	}
	for loop := range s.pools {
		for _, r := range s.takeSpares(loop) {
			s.addSpare(r)
		}
	}
}

// epoch is the zero of clock.
var epoch = time.Now()

// clock returns a monotonic time that takes a third of the memory of a [time.Time].
func clock() time.Duration { return runclock.Since(epoch) }
