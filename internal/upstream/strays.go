package upstream

import "net/netip"

// strays count for the connections of a service that belong to none of its endpoints. Most services never have any.
type strays struct {
	removed  *BackendState // of all backends that a reload has removed while they had clients
	unlisted meter         // of all endpoints that the pool does not list; nobody reads it
}

// ensureStrays creates them on first use.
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

// updateStrays has them log as the active pool does, or not at all once that has stopped.
func (s *State) updateStrays() {
	switch x := s.strays.Load(); {
	case x == nil:
	case s.stopped.Load():
		x.removed.Close()
	default:
		x.removed.SetLogger(s.active.Load().log)
	}
}
