package balance

import "slices"

// A Peer is a member to which a balancer may send the clients of this one.
type Peer struct {
	Member string
	Conns  int // as it has last reported
	// IsUnproven is set if it has connected no client to a backend yet, or its last client has failed. Its Conns may then
	// be clients that wait in vain.
	IsUnproven bool
	// IsFailing is set if several clients in a row have failed, which may be too few for a verdict.
	IsFailing bool
}

// Peers returns the members that [Directory.Surplus] compares, this one included.
func (d *Directory) Peers() []Peer {
	d.mu.Lock()
	defer d.mu.Unlock()
	var peers []Peer
	index := make(map[string]int)
	for _, p := range d.table.Load().pools {
		for i := range p.groups {
			g := &p.groups[i]
			if g.standing != Active || !slices.ContainsFunc(g.targets, func(t *Target) bool { return t.Local }) {
				continue
			}
			for _, t := range g.targets {
				at, isListed := index[t.Member]
				if !isListed {
					at, index[t.Member] = len(peers), len(peers)
					peers = append(peers, Peer{Member: t.Member, Conns: int(t.load.conns.Load()), IsUnproven: true, IsFailing: true})
				}
				peers[at].IsUnproven = peers[at].IsUnproven && t.isUnproven()
				peers[at].IsFailing = peers[at].IsFailing && t.sessions.estimate.Streak > 1
			}
		}
	}
	return peers
}

// isUnproven is false for a target that reports no outcomes. Held lock: Directory.mu.
func (t *Target) isUnproven() bool {
	e := &t.sessions.estimate
	return t.sessions.isReported.Load() && (e.Attempts == 0 || e.Streak > 0)
}
