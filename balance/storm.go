package balance

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// stormTime is how long after the loss of a member its clients are expected back.
const stormTime = 20 * time.Second

// losses are the members that were lost less than stormTime ago and have not returned.
type losses struct {
	until map[string]time.Time // by member; guarded by Directory.mu
	last  atomic.Int64         // the latest of these in monotonic nanoseconds; 0 for none
}

// IsStorm reports whether the clients of a lost member are reconnecting: another member died, left or lost its
// link within the last 20 s, and has not returned. It takes no lock.
func (d *Directory) IsStorm(now time.Time) bool { return monotonic.Nanos(now) < d.losses.last.Load() }

// recordLoss begins a storm if m may have had clients. Held lock: mu.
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

// recordReturn ends the storm of a member, so that it gets its share of clients again. Held lock: mu.
func (d *Directory) recordReturn(id string) {
	delete(d.losses.until, id)
	d.losses.update(d.o.now())
}

func (l *losses) update(now time.Time) {
	maps.DeleteFunc(l.until, func(_ string, until time.Time) bool { return until.Before(now) })
	var last int64
	for _, until := range l.until {
		last = max(last, monotonic.Nanos(until))
	}
	l.last.Store(last)
}
