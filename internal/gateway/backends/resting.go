package backends

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
)

// A roster tracks which services need their health evaluated. A service rests while its backends are settled and it has
// no alarm, so that thousands of idle services cost almost nothing. It wakes at the first evaluation after a client, a
// probe, a failure, a drain or a new DNS answer, so no alarm comes later for it.
type roster struct {
	mu      sync.Mutex // held for a whole evaluation
	entries []rosterEntry
	names   map[string]*watchedName
}

// A rosterEntry is one service. Entries are values, and reach the statistics directly, because cache misses are most of
// what a resting service costs.
type rosterEntry struct {
	service   *Service
	first     *upstream.Stats   // of the first backend
	others    []*upstream.Stats // of further backends
	isResting bool
	wasUsed   bool // An event has preceded this evaluation. Its counters may still be changing, so another must follow.
}

// A watchedName is a host name of backends. Asking for its addresses also keeps its DNS answer fresh.
type watchedName struct {
	addrs func() []netip.AddrPort
	last  []netip.AddrPort
	users []*upstream.Stats
}

func (r *roster) add(s *Service) {
	if len(s.List) == 0 {
		return
	}
	e := rosterEntry{service: s, first: s.List[0].Stats}
	for i, b := range s.List {
		if i > 0 {
			e.others = append(e.others, b.Stats)
		}
		if _, isLiteral := b.carrier.Addr(); !isLiteral && s.pool != nil {
			r.watchName(b)
		}
	}
	r.entries = append(r.entries, e)
}

func (r *roster) watchName(b *BackEnd) {
	if r.names == nil {
		r.names = make(map[string]*watchedName)
	}
	key := b.carrier.Scheme + " " + b.carrier.Authority()
	if r.names[key] == nil {
		r.names[key] = &watchedName{addrs: b.Addrs}
	}
	r.names[key].users = append(r.names[key].users, b.Stats)
}

// awake returns the services to evaluate now, in the order of the configuration. r.mu must be held.
func (r *roster) awake() (list []*rosterEntry) {
	for _, n := range r.names {
		if addrs := n.addrs(); !slices.Equal(addrs, n.last) {
			n.last = addrs
			for _, stats := range n.users {
				stats.MarkUsed()
			}
		}
	}
	for i := range r.entries {
		e := &r.entries[i]
		e.wasUsed = e.first.TakeUsed()
		for _, stats := range e.others {
			e.wasUsed = stats.TakeUsed() || e.wasUsed
		}
		if e.wasUsed || !e.isResting {
			list = append(list, e)
		}
	}
	return list
}

// settle lets the service rest if the evaluation that has just ended shows that it can. A backend behind a reverse
// tunnel never rests, since the loss of its tunnel is not an event of the backend.
func (e *rosterEntry) settle(now time.Time, hasAlarm bool) {
	e.isResting = !hasAlarm && !e.wasUsed && !slices.ContainsFunc(e.service.List, func(b *BackEnd) bool { return b.reversed || !b.IsSettled(now) })
}
