package outage

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// maxWatched limits how many addresses are probed frequently at a time. At ten probes a second each, that many
	// cost about 2% of a core. Further addresses keep their backoff until one of these is back.
	maxWatched = 20
	// recoveryInterval is the least time between two announcements that an address is back. Each watcher that finds it
	// back reports so, and announcing all of those would take quadratic time.
	recoveryInterval = 250 * time.Millisecond
)

// Watches lets the services that wait for the same backend address share one series of frequent probes. The first
// watcher of an address sends them, and all are woken when any finds the address back. The zero value is ready to use,
// and safe for concurrent use.
type Watches struct {
	mu     sync.Mutex
	byAddr map[netip.AddrPort]*watch
}

// A Watcher is the channel that wakes one service's health checker. It must have a buffer.
type Watcher chan<- struct{}

type watch struct {
	watchers    []Watcher
	recoveredAt time.Time
}

func (w Watcher) wake() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// Join makes w a watcher of addr, unless it is one already or too many addresses are watched. It reports whether w has
// to send the probes, and when another watcher last found the address back.
func (s *Watches) Join(addr netip.AddrPort, w Watcher) (leads bool, recoveredAt time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.byAddr[addr]
	if at == nil {
		if len(s.byAddr) >= maxWatched {
			return false, time.Time{}
		}
		if s.byAddr == nil {
			s.byAddr = make(map[netip.AddrPort]*watch)
		}
		at = new(watch)
		s.byAddr[addr] = at
	}
	if !slices.Contains(at.watchers, w) {
		at.watchers = append(at.watchers, w)
	}
	return at.watchers[0] == w, at.recoveredAt
}

// Leave removes w from the watchers of addr. If w was sending the probes, the next watcher is woken to take over.
func (s *Watches) Leave(addr netip.AddrPort, w Watcher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.byAddr[addr]
	if at == nil {
		return
	}
	wasLeading := at.watchers[0] == w
	at.watchers = slices.DeleteFunc(at.watchers, func(other Watcher) bool { return other == w })
	if len(at.watchers) == 0 {
		delete(s.byAddr, addr)
	} else if wasLeading {
		at.watchers[0].wake()
	}
}

// Recovered wakes the watchers of addr, because one service has found the address back.
func (s *Watches) Recovered(addr netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.byAddr[addr]
	if at == nil || time.Since(at.recoveredAt) < recoveryInterval {
		return
	}
	at.recoveredAt = time.Now()
	for _, w := range at.watchers {
		w.wake()
	}
}
