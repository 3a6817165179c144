package admin

import (
	"errors"
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Tunnels lists the tunnels at this member's endpoints.
type Tunnels interface {
	Tunnels() []api.Tunnel
}

type noTunnels struct{}

func (noTunnels) Tunnels() []api.Tunnel { return nil }

func (s *Server) tunnels(*http.Request) ([]api.Tunnel, error) { return s.o.Tunnels.Tunnels(), nil }

// hasTunnels is the readiness check that every name has a tunnel. Probes are unauthenticated, so the error omits names.
func (s *Server) hasTunnels() error {
	for _, t := range s.o.Tunnels.Tunnels() {
		if t.Lacks() {
			return errors.New("a name has no tunnel; see 'kzfast tunnels'")
		}
	}
	return nil
}
