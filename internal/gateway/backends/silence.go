package backends

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A SilencePolicy connects the engine, which notices silent addresses, to the pools that use them. It outlasts reloads,
// and is safe for any goroutine.
type SilencePolicy struct {
	// Current returns the backends and the tasks of the running generation.
	Current func() (*Monitor, *tasks.Group)

	confirming sync.Map // the set of *upstream.Endpoint that are being probed
}

// Watches reports whether addr belongs to a backend, or to a member that relays to one.
func (p *SilencePolicy) Watches(addr netip.AddrPort) bool {
	backends, _ := p.Current()
	return slices.ContainsFunc(backends.all, func(s *Service) bool {
		return len(s.endpointsAt(addr)) > 0 || s.pool != nil && s.pool.RelaysThrough(addr)
	})
}

// OnSilence has the endpoints at addr probed. They count as replaced once no service needs them for its clients.
func (p *SilencePolicy) OnSilence(addr netip.AddrPort) (timeout time.Duration, replaced bool) {
	backends, group := p.Current()
	needed := false
	for _, s := range backends.all {
		for _, e := range s.endpointsAt(addr) {
			if s.pool.IsReplaced(e) {
				replaced = true
			} else if e.Leases() > 0 {
				needed = true
			}
			if group.Ctx.Err() != nil { // the gateway is stopping
				continue
			}
			if _, running := p.confirming.LoadOrStore(e, nil); !running {
				group.Go(func() {
					defer p.confirming.Delete(e)
					s.pool.ConfirmSilence(group.Ctx, e)
				})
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
