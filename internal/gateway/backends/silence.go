package backends

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A SilencePolicy tells the upstream pools when the engine finds that an address has stopped acknowledging packets. It
// survives reloads, and is safe for any goroutine.
type SilencePolicy struct {
	// Current returns the backends and the tasks of the running generation.
	Current func() (*Monitor, *tasks.Group)
	// SilentFor returns how long ago an address last acknowledged anything.
	SilentFor func(netip.AddrPort) time.Duration
}

// Watches reports whether addr belongs to a backend, or to a member that relays to one.
func (p *SilencePolicy) Watches(addr netip.AddrPort) bool {
	backends, _ := p.Current()
	return slices.ContainsFunc(backends.all, func(s *Service) bool {
		return len(s.endpointsAt(addr)) > 0 || s.pool != nil && s.pool.RelaysThrough(addr)
	})
}

// OnSilence starts probes of the endpoints at the unresponsive address addr, and returns the silence timeout. replaced
// is true if a service fails over from the address, and no other service still needs it for its clients.
func (p *SilencePolicy) OnSilence(addr netip.AddrPort) (timeout time.Duration, replaced bool) {
	backends, group := p.Current()
	needed := false
	for _, s := range backends.all {
		for _, e := range s.endpointsAt(addr) {
			if s.pool.ShouldFailOver(e) {
				replaced = true
			} else if e.Leases() > 0 {
				needed = true
			}
			if group.Ctx.Err() == nil { // Start no probe while the gateway is stopping.
				group.Go(func() { s.pool.MarkDownIfSilent(group.Ctx, e, p.SilentFor) })
			}
		}
	}
	return backends.Config.Gateway.SilenceTimeout, replaced && !needed
}

func (s *Service) endpointsAt(addr netip.AddrPort) []*upstream.Endpoint {
	if s.pool == nil {
		return nil
	}
	return s.pool.EndpointsAt(addr)
}
