package cluster

import (
	"maps"
	"net/netip"
	"slices"
)

// forgetUnlisted forgets the members that are gone and that no seed lists: see [Options].Ephemeral. A member that a
// partial answer has omitted is found again by a later one.
func (c *Cluster) forgetUnlisted() {
	listed, ok := c.heal.dropUnlisted()
	for _, o := range c.Others() {
		if ok && !o.Online && !slices.Contains(listed, o.Addr) && c.Forget(o.ID) == nil {
			c.log.Info("member forgotten", "member", o.ID, "reason", "DNS no longer lists it")
		}
	}
}

// dropUnlisted returns the addresses of the seeds, and stops trying those that only earlier answers had. It reports
// false, and does nothing, unless the latest lookup of every seed has succeeded.
func (h *healer) dropUnlisted() (listed []netip.AddrPort, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.seeds {
		if h.unresolved[s] {
			return nil, false
		}
		if a, err := netip.ParseAddrPort(s.String()); err == nil {
			listed = append(listed, unmap(a))
		}
		listed = append(listed, h.resolved[s]...)
	}
	maps.DeleteFunc(h.known, func(a netip.AddrPort, c *candidate) bool { return c.dns && !c.member && !slices.Contains(listed, a) })
	return listed, true
}
