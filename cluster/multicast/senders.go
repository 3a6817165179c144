package multicast

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A Sender classifies a gateway whose announcements arrive in the multicast group.
type Sender uint8

// The kinds of gateway that can send announcements to the multicast group.
const (
	Self      Sender = iota
	Member           // Another member of this cluster.
	OtherName        // A gateway with our key, but another cluster name.
	OtherKey         // A gateway whose signature is invalid: it has another key or, without keys, another cluster name.
	numSenders
)

const (
	senderTTL  = 13 * time.Second // How long a sender is remembered. It allows for one lost announcement.
	maxSenders = 64               // The maximum number of remembered senders of each kind.
)

// senders records when each source address last sent an announcement. The zero value is ready to use, and safe for any
// goroutine.
type senders struct {
	mu       sync.Mutex
	lastSeen [numSenders]map[netip.AddrPort]time.Time
}

// record classifies and stores the sender of a datagram. err is the result of parsing the datagram, and isOwn says that
// this member has sent it.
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
	if s.lastSeen[kind] == nil || len(s.lastSeen[kind]) >= maxSenders {
		s.lastSeen[kind] = make(map[netip.AddrPort]time.Time)
	}
	s.lastSeen[kind][from] = time.Now()
}

// Recent returns the sorted source addresses of the given kind that have sent an announcement in the last 13 s. A
// member's address has its cluster port.
func (s *senders) Recent(kind Sender) []netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.lastSeen[kind], func(_ netip.AddrPort, at time.Time) bool { return time.Since(at) > senderTTL })
	return slices.SortedFunc(maps.Keys(s.lastSeen[kind]), netip.AddrPort.Compare)
}
