package members

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
)

// yieldAfter is for how many samples in a row another member must have the feed, beyond the delay between two dials.
// When the feed itself fails or returns, that gives all members the time to notice.
const yieldAfter = 3

// A Feed decides whether a broadcast is a target of its balancers. One that has lost its feed yields to members that have it.
// If none has, all stay targets, and clients wait for the feed as they do without a cluster. The zero value has its feed.
// Safe for any goroutine.
type Feed struct {
	lost   atomic.Bool
	yields atomic.Bool
	behind atomic.Int64 // samples in a row in which only others had the feed
}

// Sample records the present state once a second, and reports whether the advert has to change.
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

// IsLost reports whether the latest sample was without the feed.
func (f *Feed) IsLost() bool { return f.lost.Load() }

// Yields reports whether the service leaves its clients to other members.
func (f *Feed) Yields() bool { return f.yields.Load() }

// OthersHaveFeed reports whether each balancer has a target with a feed at another member that takes clients.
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
