package cluster

import (
	"net/netip"
	"slices"
	"time"
)

// An attempt to join has two steps, each with its own limits. The port check opens a connection and closes it again: it
// is cheap, but takes its whole timeout at a host that is switched off. The join exchanges the state of all members: it
// is expensive, so few run at once. Only an address that has passed the check competes for a join.

const (
	checkTimeout   = 2 * time.Second // TCP sends two SYNs in this time
	checksPerRound = 64              // port checks per healRound; enough to cover the largest cluster in one round
	joinsPerRound  = 3
	healRound      = time.Second
	maxJoins       = 4                // the maximum number of concurrent joins
	handicap       = 30 * time.Second // sorts an address that is unlikely to be joined this much later in the queue
)

// A budget is a rate limiter. It holds the start times of the port checks or joins within the last healRound.
type budget []time.Time

// take records a start and returns true, unless there have already been limit starts within the last healRound.
func (b *budget) take(now time.Time, limit int) bool {
	*b = slices.DeleteFunc(*b, func(t time.Time) bool { return now.Sub(t) >= healRound })
	if len(*b) >= limit {
		return false
	}
	*b = append(*b, now)
	return true
}

// round begins the port checks and joins that are due.
func (h *healer) round(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		return
	}
	for _, c := range h.due(now) {
		// Addresses from multicast beacons skip the port check. Anyone can forge a beacon, so they must be subject to
		// the stricter rate limit for joins.
		if c.isOpen || c.heard {
			h.beginJoin(c, now)
		} else {
			h.beginCheck(c, now)
		}
	}
}

// due returns the candidates to try now, in order, and forgets those that have expired. The caller holds mu.
func (h *healer) due(now time.Time) (due []*candidate) {
	for a, c := range h.known {
		switch {
		case h.online[a] || c.joining:
		case now.Sub(c.seen) > rememberedFor, c.heard && now.Sub(c.seen) > time.Minute:
			delete(h.known, a)
		case c.heard && c.due.IsZero():
		case now.Before(c.due):
		case !c.member && len(h.online) > 0 && now.Sub(c.met) < satisfied:
		default:
			due = append(due, c)
		}
	}
	slices.SortFunc(due, func(a, b *candidate) int { return a.turn(now).Compare(b.turn(now)) })
	return due
}

// turn returns the sort key of a candidate; the earliest is tried first. Recent members have priority, but no candidate
// waits forever.
func (c *candidate) turn(now time.Time) time.Time {
	turn := c.tried
	if !c.member || now.Sub(c.seen) > slowAfter {
		turn = turn.Add(handicap)
	}
	if c.joinFailed {
		turn = turn.Add(handicap)
	}
	return turn
}

// beginCheck starts a port check if the limit allows it. The caller holds mu.
func (h *healer) beginCheck(c *candidate, now time.Time) {
	if !h.checksBegun.take(now, checksPerRound) {
		return
	}
	c.joining, c.tried, c.pauseFrom = true, now, now
	source := c.source()
	h.wg.Go(func() {
		if err := h.check(c.addr); err != nil {
			h.conclude(c, source, err)
			return
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		c.joining, c.isOpen = false, true
		h.nudge()
	})
}

// beginJoin starts a join if the limits allow it. The caller holds mu.
func (h *healer) beginJoin(c *candidate, now time.Time) {
	slots, limit := maxJoins, joinsPerRound
	if c.joinFailed {
		slots-- // reserve a slot: frozen processes pass the port check, and could occupy all slots
	}
	if h.awaited.Load() && !h.joined && c.tries == 0 {
		limit = checksPerRound // raise the limit at startup, so that seeds that reject us do not delay the others
	}
	if h.joins >= slots || !h.joinsBegun.take(now, limit) {
		return
	}
	h.joins++
	c.joining, c.isOpen, c.tried = true, false, now
	source := c.source() // read it now, because a successful join changes the source to "rejoin"
	h.wg.Go(func() {
		err := h.join(c.addr)
		h.mu.Lock()
		h.joins--
		c.joinFailed, c.pauseFrom = err != nil, time.Now()
		h.mu.Unlock()
		h.conclude(c, source, err)
	})
}

// checkPort returns an error unless a accepts TCP connections. The check is harmless, because members of every release
// ignore a connection that is closed before its first byte.
func (c *Cluster) checkPort(a netip.AddrPort) error {
	s, err := c.mux.dial(nameOf(a), checkTimeout)
	if err == nil {
		_ = s.Close() // the error is irrelevant, since nothing was written
	}
	return err
}
