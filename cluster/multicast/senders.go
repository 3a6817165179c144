package multicast

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A Sender is a kind of gateway that announces itself in the group.
type Sender uint8

// The kinds of senders.
const (
	Self      Sender = iota
	Member           // of this cluster
	OtherName        // it has our key, and another cluster name
	OtherKey         // its signature does not verify; without a key, the cluster name signs
	numSenders
)

const (
	recentFor  = 13 * time.Second // allows for one lost announcement
	maxSenders = 64               // of each kind
)

// senders remembers who was heard when. The zero value is ready to use, and safe for any goroutine.
type senders struct {
	mu    sync.Mutex
	heard [numSenders]map[netip.AddrPort]time.Time
}

// record notes the result of parsing a datagram.
func (s *senders) record(from netip.AddrPort, isOwn bool, err error) {
	kind := Member
	switch {
	case errors.Is(err, errOtherName):
		kind = OtherName
	case errors.Is(err, errOtherKey), errors.Is(err, errMAC):
		kind = OtherKey
	case err != nil:
		return
	case isOwn:
		kind = Self
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.heard[kind] == nil || len(s.heard[kind]) >= maxSenders {
		s.heard[kind] = make(map[netip.AddrPort]time.Time)
	}
	s.heard[kind][from] = time.Now()
}

// Recent returns the source addresses of the senders of one kind that were heard in the last 13 s, sorted. Those of members
// have their cluster port.
func (s *senders) Recent(kind Sender) []netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.heard[kind], func(_ netip.AddrPort, at time.Time) bool { return time.Since(at) > recentFor })
	return slices.SortedFunc(maps.Keys(s.heard[kind]), netip.AddrPort.Compare)
}
