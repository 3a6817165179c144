package members

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/cluster"
)

// outsiders is a bounded set of gateways that contact this member but are not admitted to the cluster. Any host that
// can reach the cluster port may appear in it. The zero value is ready to use.
type outsiders struct {
	mu   sync.Mutex
	list map[string]outsider // by id
}

type outsider struct {
	cluster.Member
	reason   string
	lastSeen time.Time
}

const (
	outsiderTTL  = 2 * time.Minute // since the last contact; the cluster reports each outsider at most once a minute
	maxOutsiders = 16
)

func (s *outsiders) record(e cluster.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.list == nil {
		s.list = make(map[string]outsider)
	}
	if _, known := s.list[e.Member.ID]; known || len(s.list) < maxOutsiders {
		s.list[e.Member.ID] = outsider{e.Member, e.Reason, time.Now()}
	}
}

// forget removes a member that has joined, and its host if that was recorded without a port.
func (s *outsiders) forget(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.list, func(other string, _ outsider) bool { return other == id || strings.HasPrefix(id, other+":") })
}

// active returns the outsiders that have not expired, sorted by id.
func (s *outsiders) active(now time.Time) []outsider {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.list, func(_ string, o outsider) bool { return now.Sub(o.lastSeen) > outsiderTTL })
	return slices.SortedFunc(maps.Values(s.list), func(a, b outsider) int { return strings.Compare(a.ID, b.ID) })
}
