package gateway

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/backends"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A service is one running service element.
type service struct {
	conf      *conf.Service
	ws        session.Service                             // nil for balancers and HTTP services
	site      func(a *conf.Accept) (httpsite.Site, error) // what answers plain HTTP at one accept; nil for nothing
	protocols []string                                    // subprotocols of the service itself
	pass      bool                                        // agrees to the client's subprotocol
	handshake session.HandshakeFunc                       // nil unless a backend responds to the handshakes of clients
	isCenter  bool                                        // site is the Command Center
	routes    []*front.Route
	byAccept  map[*conf.Accept]*front.Route

	*serviceState
	forwardAuth *front.ForwardAuth // nil without kz:forward.auth
	authProxy   runner             // to its server; nil if another service has that

	run      runner // nil when there is nothing to start
	stopped  sync.Once
	backends backends.Service
}

// A runner is a service that does something of its own besides answering.
type runner interface {
	// Activate has it take the place of the same service of the previous generation, while the loops are parked.
	Activate()
	Start()
	// Stop leaves alone what an active service of another generation uses.
	Stop()
}

// eachRunner calls f for all that the service runs.
func (s *service) eachRunner(f func(runner)) {
	for _, r := range [...]runner{s.authProxy, s.run} {
		if r != nil {
			f(r)
		}
	}
}

func (s *service) start() { s.eachRunner(runner.Start) }

func (s *service) stop() { s.stopped.Do(func() { s.eachRunner(runner.Stop) }) }

func (s *service) sessions() (n int) {
	for _, r := range s.routes {
		n += r.Sessions()
	}
	return n
}

// unbind closes the service's accepts to new conversations, or opens them.
func (s *service) unbind(closed bool) {
	for _, r := range s.routes {
		r.Unbound.Store(closed)
	}
}

// pool returns the pool of the service's back ends, nil for a service that dials none.
func (s *service) pool() *upstream.Pool {
	if r, ok := s.run.(interface{ Pool() *upstream.Pool }); ok {
		return r.Pool()
	}
	return nil
}

// upstreams returns the back ends of the service, those that it only listens to included.
func (s *service) upstreams() []*upstream.Backend {
	if r, ok := s.run.(interface{ BackEnds() []*upstream.Backend }); ok {
		return r.BackEnds()
	}
	if p := s.pool(); p != nil {
		return p.Backends()
	}
	return nil
}

// isHealthy reports whether the service has a back end that is up and not drained, or needs none. Safe for any
// goroutine, as monitorHealth is.
func (s *service) isHealthy() bool {
	p := s.pool()
	return p == nil || p.Healthy()
}

// monitorHealth keeps isHealthy current while no clients come.
func (s *service) monitorHealth() {
	if p := s.pool(); p != nil {
		p.Monitor()
	}
}

// A cause is why a service begins or ceases to take clients.
type cause uint8

// The causes.
const (
	byProcess  cause = iota // its start or stop
	byUpstream              // a back end that is gone or back
	byAdmin                 // an operator
	byDrain                 // of the member
	numCauses
)

// Values of the label reason.
var (
	bindReasons   = [numCauses]string{"start", "upstream", "admin", "drain"}
	unbindReasons = [numCauses]string{"stop", "upstream", "admin", "drain"}
)

// A presence is whether a service takes clients, and how often that has changed. Safe for
// any goroutine.
type presence struct {
	up             atomic.Bool
	binds, unbinds [numCauses]atomic.Uint64
}

// set notes that the service takes clients or not, for the given cause.
func (p *presence) set(up bool, why cause) {
	switch {
	case p.up.Swap(up) == up:
	case up:
		p.binds[why].Add(1)
	default:
		p.unbinds[why].Add(1)
	}
}

// takes notes whether s takes clients after something has changed.
func (s *service) takes(why cause) {
	drains := slices.ContainsFunc(s.routes, func(r *front.Route) bool { return r.Draining.Load() })
	s.presence.set(!drains && !s.withdrawn.Load(), why)
}
