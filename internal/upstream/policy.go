package upstream

import "math"

// A Policy says which of the healthy endpoints a client gets.
type Policy uint8

// The policies.
const (
	InOrder          Policy = iota // the first
	LeastConnections               // the one with the fewest leases for its weight
	RoundRobin                     // each in turn, by weight
	Hash                           // the same one for the same client; see Sticky
)

// A tier groups endpoints by preference. The policy only decides within a tier.
type tier uint8

const (
	pinned   tier = iota // has the client's session
	primary              // the usual case
	backup               // has the weight 0
	untested             // awaits its first active check
	backupUntested
	pinnedDown // has the client's session, but is down
	down
	backupDown
)

// A candidate is an endpoint with its rank for one client. The lowest rank wins.
type candidate struct {
	endpoint        *Endpoint
	tier            tier
	score, tieBreak float64
	weight          float64 // reduced during a slow start
}

func (c *candidate) isBetter(than *candidate) bool {
	switch {
	case c.tier != than.tier:
		return c.tier < than.tier
	case c.score != than.score:
		return c.score < than.score
	}
	return c.tieBreak < than.tieBreak
}

// pick returns the best endpoint of r that l may try, if there is one. Otherwise shouldWait reports whether one may become
// available. A client waits for a healthy endpoint that is full rather than use one of a lower tier.
func (p *Pool) pick(r *resolution, l *Lease, policy Policy) (best candidate, shouldWait bool) {
	var someFull, mayBeFreed bool
	fullTier := backup // the best among the healthy endpoints that are full
	for i, e := range r.candidates {
		if best.tier == primary && policy == RoundRobin && float64(e.turn.Load()) >= best.score {
			continue // it cannot win, whatever its state
		}
		isDown := e.down.Load()
		switch {
		case !r.offers(i, l, policy), e.Drained() && !l.outlastsDrain(e), l.retry.hasSkipped(e):
		case isDown && l.healthyOnly:
			mayBeFreed = true
		case !l.healthyOnly && (l.retry.hasFailed(e) || l.retry.wouldRepeat(e)), isDown && p.refuses(e):
		case policy != Hash && e.isFull(l):
			someFull = someFull || !isDown
			if !isDown && e.Backend.weight > 0 {
				fullTier = primary
			}
			mayBeFreed = mayBeFreed || l.waitsForLastResort()
		default:
			c := rank(e, isDown && (policy != Hash || !p.isRetesting()), l, policy)
			if best.endpoint == nil || c.isBetter(&best) {
				best = c
			}
		}
	}
	switch {
	case best.endpoint == nil:
		return best, someFull || mayBeFreed
	case policy == Hash && best.endpoint.isFull(l): // a sticky client waits for its own endpoint
		return candidate{}, best.tier < pinnedDown || l.waitsForLastResort()
	case someFull && best.tier > fullTier:
		return candidate{}, true
	}
	return best, false
}

func rank(e *Endpoint, isDown bool, l *Lease, policy Policy) candidate {
	c := candidate{endpoint: e, tier: primary, weight: e.Backend.weight}
	if c.weight == 0 {
		c.tier, c.weight = backup, 1
	}
	switch isPinned := policy == Hash && l.pin == e.id; {
	case isPinned && isDown:
		c.tier = pinnedDown
	case isPinned:
		c.tier = pinned
	case isDown && c.tier == backup:
		c.tier = backupDown
	case isDown:
		c.tier = down
	case e.untested.Load() && c.tier == backup:
		c.tier = backupUntested
	case e.untested.Load():
		c.tier = untested
	}
	switch policy {
	case InOrder: // all scores are equal, so the first wins
	case Hash:
		c.score = rendezvous(e.id, l.key) / c.weight
	case RoundRobin:
		c.weight *= e.slowStartFactor()
		c.score = float64(e.turn.Load())
	case LeastConnections:
		c.weight *= e.slowStartFactor()
		c.score, c.tieBreak = float64(e.Leases())/c.weight, float64(e.turn.Load())
	}
	return c
}

// rendezvous returns the score of an endpoint for a key in weighted rendezvous hashing: exponentially distributed, and
// the same each time. When an endpoint goes away, only its own clients move, and they spread over all others.
func rendezvous(id, key uint64) float64 {
	x := id ^ key // mixed as in SplitMix64, or the scores of endpoints would be correlated
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	x ^= x >> 31
	return -math.Log((float64(x>>11) + 0.5) / (1 << 53))
}
