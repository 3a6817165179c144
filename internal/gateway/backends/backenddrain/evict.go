package backenddrain

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// evictInterval is the time between two batches of an eviction.
const evictInterval = time.Second / 2

// evict makes the clients of a drained backend reconnect. It spreads them over the time until the deadline, since the
// capacity of the other backends is unknown. Sticky sessions go last. If a reload removes the backend, ctx ends and its
// clients stay.
func (d *Drains) evict(ctx context.Context, a *activeDrain, until time.Time) {
	current := func() match { // A reload replaces a.match.
		d.mu.Lock()
		defer d.mu.Unlock()
		return a.match
	}
	t := current().target()
	mustLeave := func(c session.Session) bool { return t.state.MustLeave(c.Served(), t.addr) }
	all, began, sent := 0, time.Now(), 0
	enough := until.Sub(began) * 9 / 10 // Leave time for the last clients to reconnect.
	for ctx.Err() == nil && current().isInUse() && time.Now().Before(until) {
		all = max(all, current().connections())
		part := float64(time.Since(began)+evictInterval) / float64(enough)
		due := int(math.Ceil(float64(all) * min(part, 1)))
		n, err := session.SendBack(ctx, d.o.Workers(), due-sent, mustLeave)
		if err != nil {
			return
		}
		sent += n
		tasks.Pause(ctx, min(evictInterval, time.Until(until)))
	}
	m := current()
	left := m.connections()
	if ctx.Err() != nil {
		return
	}
	if m.isInUse() {
		session.CloseMatching(d.o.Workers(), wsproto.CodeServiceRestart, func(_ *session.Worker, c session.Session) bool { return mustLeave(c) })
	}
	if all+left > 0 {
		d.o.Log.Info("back end left by its clients", "service", m.Service, "backend", m.uri(), "closed", left)
	}
}

// hasUnlisted reports whether the backend has connections that are not attributed to any of its addresses, such as
// those relayed through another member. Any of them might lead to the drained address.
func (m match) hasUnlisted() bool {
	n := m.Summary().Connections
	for _, e := range (match{Backend: m.Backend}).endpoints() {
		n -= e.Summary().Connections
	}
	return n > 0
}

// isInUse reports whether clients are connected or connecting to m, or sticky sessions may still send it requests.
func (m match) isInUse() bool {
	return m.connections() > 0 || m.hasUnlisted() || m.isRelayed() || slices.ContainsFunc(m.endpoints(), func(e *upstream.Endpoint) bool {
		_, keepsSessions := e.KeepsSessions()
		return keepsSessions || e.Leases() > 0
	})
}
