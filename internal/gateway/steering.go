package gateway

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"syscall"

	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/gateway/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/gateway/drain"
)

// steering carries out operators' commands on this member. It implements [admin.Steering].
type steering struct {
	*drain.Drainer
	*backenddrain.Drains
	running func() *Gateway
	log     *slog.Logger
}

func (g *Gateway) steering() *steering {
	return &steering{g.drain, g.backendDrains, g.shared.running, g.report.Log}
}

// BackEnd implements [admin.Steering].
func (*steering) BackEnd(typed string) string { return backenddrain.Normalize(typed) }

// SharedDrains implements [admin.Steering].
func (s *steering) SharedDrains() admin.Drains { return s.Drains }

// Quit implements [admin.Steering].
func (*steering) Quit() { _ = syscall.Kill(os.Getpid(), syscall.SIGTERM) }

// StopService implements [admin.Steering].
func (s *steering) StopService(name string) error { return s.running().services.halt(name, true) }

// StartService implements [admin.Steering].
func (s *steering) StartService(name string) error { return s.running().services.halt(name, false) }

// Enable implements [admin.Steering]. The change is advertised to the balancers of all members.
// Enabling a target also readmits it if balancers were avoiding it for failing its clients.
func (s *steering) Enable(balancer, target string, enabled bool) error {
	if !s.running().services.offers(balancer, target) {
		return fmt.Errorf("this member has no target %s for the balancer %s; send the request to the member that offers it", target, balancer)
	}
	endsVerdict := enabled && s.running().services.endVerdict(balancer, target)
	isChanged := s.running().members.Own.Enable(balancer, target, enabled)
	if !isChanged && !endsVerdict {
		return fmt.Errorf("target %s is already %s", target, map[bool]string{true: "enabled", false: "disabled"}[enabled])
	}
	s.log.Info("target changed", "balancer", balancer, "target", target, "enabled", enabled)
	return nil
}

// Forget implements [admin.Steering].
func (s *steering) Forget(id string) error {
	if s.running().members.Joined == nil {
		return errors.New("this gateway is not in a cluster")
	}
	return s.running().members.Joined.Forget(id)
}
