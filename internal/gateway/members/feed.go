package members

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
)

// yieldAfter is the number of consecutive samples, in addition to the redial delay, in which only other members must
// have the feed before this one yields. It gives all members time to notice when the feed's source itself fails or
// recovers.
const yieldAfter = 3

// A Feed tracks whether a broadcast service is connected to its feed, and decides whether balancers send it clients. A
// service that has lost its feed yields to members that still have it. If no member has it, all remain targets, and
// clients wait for the feed as they do without a cluster. The zero value counts as connected. A Feed is safe for
// concurrent use.
type Feed struct {
	lost   atomic.Bool
	yields atomic.Bool
	behind atomic.Int64 // consecutive samples in which only other members had the feed
}

// Sample records the current state of the feed, and reports whether the advert has to change. Call it once a second.
func (f *Feed) Sample(lost, othersHaveIt bool, redialDelay time.Duration) (changed bool) {
	yielded := f.Yields()
	if lost && othersHaveIt {
		f.behind.Add(1)
	} else {
		f.behind.Store(0)
	}
	f.yields.Store(f.behind.Load() >= yieldAfter+int64(redialDelay/time.Second))
	return f.lost.Swap(lost) != lost || f.Yields() != yielded
}

// IsLost reports whether the feed was disconnected at the latest sample.
func (f *Feed) IsLost() bool { return f.lost.Load() }

// Yields reports whether the service leaves its clients to other members.
func (f *Feed) Yields() bool { return f.yields.Load() }

// OthersHaveFeed reports whether each of the balancers has a target with a connected feed on another member that
// accepts clients.
func (s *State) OthersHaveFeed(balancers []conf.URI) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	served := make(map[string]bool)
	for _, o := range s.others {
		if o.advert == nil || o.advert.State != balance.Up || o.unlinked {
			continue
		}
		for _, e := range o.advert.Entries {
			served[e.Balance] = served[e.Balance] || len(e.Targets) > 0 && e.HasFeed
		}
	}
	return !slices.ContainsFunc(balancers, func(u conf.URI) bool { return !served[u.String()] })
}
