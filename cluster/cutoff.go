package cluster

// IsCutOff reports whether other members may be running that this one cannot reach yet: a seed's name does not resolve,
// or a seed has neither accepted nor refused a connection.
func (c *Cluster) IsCutOff() bool { return c.heal.isCutOff() }

func (h *healer) isCutOff() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, isUnresolved := range h.unresolved {
		if isUnresolved {
			return true
		}
	}
	for addr, c := range h.known {
		if !h.online[addr] && !c.heard && c.met.IsZero() && (c.tries == 0 || c.latest == noAnswer) {
			return true
		}
	}
	return false
}
