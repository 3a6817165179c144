package balance

import "slices"

// minPeerFailures is the number of consecutive failed clients from which rebalancing treats a service as failing.
const minPeerFailures = 2

// A Peer describes the load and health of a member that takes part in rebalancing.
type Peer struct {
	// Member is the ID of the cluster member.
	Member string
	// Conns is the number of client connections that the member last reported.
	Conns int
	// IsUnproven is true if none of the member's services is known to work: each has had no client yet, or has failed its
	// latest one. Conns may then count clients that wait for a backend in vain.
	IsUnproven bool
	// IsFailing is true if each of the member's services has failed at least two clients in a row. This warns rebalancing
	// before there are enough failures to declare the member unhealthy.
	IsFailing bool
}

// Peers returns the members among which clients can be rebalanced: the active members that serve a balancer URI
// together with this one, and this one itself.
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
				peers[at].IsFailing = peers[at].IsFailing && t.sessions.estimate.Streak >= minPeerFailures
			}
		}
	}
	return peers
}

// isUnproven reports whether t's service has had no client yet, or has failed its latest one. It is false if the
// member sends no health reports for the service, since proof would never come. The caller must hold Directory.mu.
func (t *Target) isUnproven() bool {
	e := &t.sessions.estimate
	lacksSuccess := e.Attempts == 0 || e.Streak > 0
	return t.sessions.isReported.Load() && lacksSuccess
}
