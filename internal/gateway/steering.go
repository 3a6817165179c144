package gateway

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/gateway/kept"
)

// steering is what operators can do to this member. It implements [admin.Steering].
type steering struct {
	*drain
}

func (g *Gateway) steering() *steering { return &steering{g.drain} }

// Quit implements [admin.Steering].
func (*steering) Quit() { _ = syscall.Kill(os.Getpid(), syscall.SIGTERM) }

// StopService implements [admin.Steering].
func (s *steering) StopService(name string) error { return s.running().services.halt(name, true) }

// StartService implements [admin.Steering].
func (s *steering) StartService(name string) error { return s.running().services.halt(name, false) }

// Enable implements [admin.Steering]. The member's advert tells the balancers of all
// members, those of earlier releases included.
func (s *steering) Enable(balancer, target string, enabled bool) error {
	if !s.running().services.offers(balancer, target) {
		return fmt.Errorf("this member has no target %s for the balancer %s; send the request to the member that offers it", target, balancer)
	}
	if !s.running().members.Own.Enable(balancer, target, enabled) {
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

// keptSteering is what operators have made of this member.
type keptSteering struct {
	State  balance.State
	Since  time.Time
	Full   bool
	Off    [][2]string // balance and accept URIs to which balancers send no clients
	Halted []string    // services
	Drain  *keptDrain  // nil: an operator wants none

	BackEnds []keptBackEnd // that are drained
	Down     []downEndpoints
}

// Keep implements [kept.Subject].
func (s *steering) Keep(*kept.Routes) (k keptSteering) {
	k.Drain, k.Halted, k.BackEnds = s.drain.snapshot(), s.running().services.snapshotHalted(), s.snapshotBackEnds()
	k.Down = s.running().services.snapshotHealth()
	k.State, k.Since, k.Full, k.Off = s.running().members.Own.Keep()
	return k
}

// Resume implements [kept.Subject]. It runs before clients go on: none is let in where an operator does not want it.
func (s *steering) Resume(k keptSteering, _ *kept.Routes) {
	s.running().services.restoreHalted(k.Halted)
	s.restoreBackEnds(k.BackEnds)
	s.running().services.restoreHealth(k.Down)
	off := slices.DeleteFunc(k.Off, func(ref [2]string) bool { return !s.running().services.offers(ref[0], ref[1]) })
	if s.running().members.Own.Resume(k.State, k.Since, k.Full, off) && k.Drain != nil {
		s.refuseNew(true)
	}
}
