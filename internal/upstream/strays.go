package upstream

import "net/netip"

// strays holds the statistics of connections that belong to no current endpoint of a service. Most services never have
// any.
type strays struct {
	removed  *BackendState // shared by all backends that a reload has removed while they had clients
	unlisted meter         // shared by all endpoints that the pool does not list; never reported
}

// ensureStrays returns s.strays, which it creates on first use.
func (s *State) ensureStrays() *strays {
	if s.strays.Load() == nil {
		created := &strays{removed: NewBackendState(s.active.Load().log, "a former backend")}
		created.unlisted.stats = created.removed.At(netip.AddrPort{})
		s.strays.CompareAndSwap(nil, created)
		s.updateStrays()
	}
	return s.strays.Load()
}

func (s *State) unlisted() *meter { return &s.ensureStrays().unlisted }

// updateStrays gives the removed backends the logger of the active pool, or ends their logging once that has stopped.
func (s *State) updateStrays() {
	switch x := s.strays.Load(); {
	case x == nil:
	case s.stopped.Load():
		x.removed.Close()
	default:
		x.removed.SetLogger(s.active.Load().log)
	}
}
