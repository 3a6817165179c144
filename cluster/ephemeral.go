package cluster

import (
	"maps"
	"net/netip"
	"slices"
)

// forgetUnlisted forgets the offline members that no seed resolves to; see [Options].Ephemeral. A member that an
// incomplete DNS response has omitted is found again through a later one.
func (c *Cluster) forgetUnlisted() {
	listed, ok := c.heal.dropUnlisted()
	for _, o := range c.Others() {
		if ok && !o.Online && !slices.Contains(listed, o.Addr) && c.Forget(o.ID) == nil {
			c.log.Info("member forgotten", "member", o.ID, "reason", "DNS no longer lists it")
		}
	}
}

// dropUnlisted returns the addresses of the seeds, and stops trying to join addresses that DNS no longer lists. It
// reports false, and does nothing, unless the latest lookup of every seed has succeeded.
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
