package balance

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// stormTime is how long the clients of a lost member are expected to keep reconnecting to the remaining members.
const stormTime = 20 * time.Second

// lostMembers tracks the members that have recently died, left or become unreachable, and have not returned.
type lostMembers struct {
	// until maps the ID of each lost member to the end of its clients' reconnect storm. It is guarded by Directory.mu.
	until map[string]time.Time
	// last is the time at which the last storm ends, in monotonic nanoseconds, or 0. Event loops read it without a
	// lock.
	last atomic.Int64
}

// IsReconnectStorm reports whether the clients of a lost member are probably reconnecting all at once: another member
// died, left or became unreachable within the last 20 s, and has not returned. It takes no lock.
func (d *Directory) IsReconnectStorm(now time.Time) bool {
	return monotonic.Nanos(now) < d.losses.last.Load()
}

// recordLoss records that m is gone, so that a reconnect storm is expected. It ignores the local member, and members
// without targets, which had no balanced clients. The caller must hold Directory.mu.
func (d *Directory) recordLoss(m *member) {
	if m.self || len(m.targets) == 0 {
		return
	}
	if d.losses.until == nil {
		d.losses.until = make(map[string]time.Time)
	}
	now := d.o.now()
	d.losses.until[m.id] = now.Add(stormTime)
	d.losses.update(now)
}

// recordRejoin records that a lost member is back. That ends its reconnect storm, so that it gets its share of clients
// again. The caller must hold Directory.mu.
func (d *Directory) recordRejoin(id string) {
	delete(d.losses.until, id)
	d.losses.update(d.o.now())
}

// update forgets the storms that are over, and publishes the time at which the last remaining one ends. The caller
// must hold Directory.mu.
func (l *lostMembers) update(now time.Time) {
	maps.DeleteFunc(l.until, func(_ string, until time.Time) bool { return until.Before(now) })
	var last int64
	for _, until := range l.until {
		last = max(last, monotonic.Nanos(until))
	}
	l.last.Store(last)
}
