package members

import (
	"sync"
	"sync/atomic"
	"time"
)

// newcomers tracks the members that joined recently. They have not received the feeds for long enough to find the
// positions from which clients resume.
type newcomers struct {
	latest atomic.Int64 // time of the latest join, in Unix ns

	mu      sync.Mutex // guards the fields below
	started time.Time  // when this member started
	joined  map[string]time.Time
}

// discoveryTime is how long after its start a member is still discovering members that were already running.
const discoveryTime = 2 * time.Second

// recordStart records the start of this member.
func (n *newcomers) recordStart(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.started = now
	n.latest.Store(now.UnixNano())
}

// recordJoin records that another member has come online.
func (n *newcomers) recordJoin(id string, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.started.IsZero() || now.Sub(n.started) < discoveryTime {
		return
	}
	if n.joined == nil {
		n.joined = make(map[string]time.Time)
	}
	n.joined[id] = now
	n.latest.Store(now.UnixNano())
}

// Newcomers returns the members, including this one, that joined less than maxAge ago. It usually takes no lock.
func (m *Members) Newcomers(maxAge time.Duration) (list []string) {
	n, now := &m.newcomers, time.Now()
	if now.UnixNano()-n.latest.Load() >= int64(maxAge) {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if now.Sub(n.started) < maxAge {
		list = append(list, m.ID)
	}
	for id, joined := range n.joined {
		if now.Sub(joined) < maxAge {
			list = append(list, id)
		} else {
			delete(n.joined, id)
		}
	}
	return list
}
