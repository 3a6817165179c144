package cluster

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// memberlist orders the claims about a name by an incarnation that begins anew
// with each process. When a member is restarted before anybody noticed its end,
// the others keep its earlier life: that one's incarnation is higher, and the
// new process answers the pings meant for the old. A push/pull shows the new life
// the old claim, which it then refutes.

const (
	unlinkedFor    = 250 * time.Millisecond // a link that broke is usually made again by then
	neverLinkedFor = time.Second            // the same after a member came online
	unrefutedFor   = time.Second            // gossip has usually brought a refutation by then
	revisitFirst   = 250 * time.Millisecond // between two visits of one member, doubled each time
	revisitSlow    = 8 * time.Second
	maxRevisits    = 3 // at the same time
)

// maybeRestarted decides whether memberlist here may hold an earlier life of a
// member: the record of a later one came, or the member has no link although
// its pings are answered.
func (s *slot) maybeRestarted(now time.Time) bool {
	if !s.alive {
		return false
	}
	if s.rec != nil && s.rec.instance != s.meta.instance && s.meta.stamp.less(s.rec.stamp) {
		return true
	}
	patience := unlinkedFor
	if s.link == 0 {
		patience = neverLinkedFor
	}
	return s.online && s.link != LinkUp && now.Sub(s.linkAt) >= patience
}

// isUnrefuted reports whether a member is kept online against a verdict that it may not have heard of. A visit tells it.
func (s *slot) isUnrefuted(now time.Time) bool {
	return s.online && !s.verdict.at.IsZero() && now.Sub(s.verdict.at) >= unrefutedFor
}

// revisits gives at most room members to visit now.
func (r *registry) revisits(now time.Time, room int) (due []netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.slots {
		if !s.maybeRestarted(now) && !s.isUnrefuted(now) {
			s.revisitAt, s.revisited = time.Time{}, 0
			continue
		}
		if now.Before(s.revisitAt) || len(due) >= room {
			continue
		}
		s.revisitAt = now.Add(jitter(tasks.Backoff(revisitFirst, revisitSlow, s.revisited)))
		s.revisited++
		due = append(due, s.member.Addr)
	}
	return due
}

// revisit begins the visits that are due. It runs on the loop.
func (c *Cluster) revisit(now time.Time) {
	if c.leaving.Load() {
		return
	}
	for _, a := range c.reg.revisits(now, maxRevisits-int(c.revisiting.Load())) {
		c.revisiting.Add(1)
		c.wg.Go(func() {
			defer c.revisiting.Add(-1)
			err := c.pushPull(a)
			c.reg.visited(nameOf(a), err)
			c.log.Debug("member revisited", "member", idOf(nameOf(a)), "err", err)
		})
	}
}

// pushPull joins the member at an address, if it is a stranger, and compares with
// it what each knows of all members.
func (c *Cluster) pushPull(a netip.AddrPort) error {
	_, err := c.ml.Join([]string{nameOf(a) + "/" + nameOf(a)})
	return err
}
