package upstream

import (
	"math"
	"math/rand/v2"
	"slices"
)

// A Policy is a load balancing algorithm. It picks one of the healthy endpoints for a client.
type Policy uint8

// The load balancing policies.
const (
	InOrder          Policy = iota // the first endpoint in the order of the configuration
	LeastConnections               // the endpoint with the fewest leases relative to its weight
	RoundRobin                     // each endpoint in turn, by weight
	Hash                           // always the same endpoint for the same client; see Sticky
)

// A tier is a level of preference among endpoints, such as primary or backup. A better tier always wins, and the policy
// decides only within a tier.
type tier uint8

const (
	pinned       tier = iota // the endpoint has the client's sticky session
	primary                  // the endpoint is healthy and has a positive weight
	pinnedBackup             // the endpoint has the weight 0, and had it already when the client was pinned to it
	avoided                  // the endpoint has a positive weight, and its clients fail; see recovery.go
	backup                   // the endpoint has the weight 0
	yielding                 // as avoided, but the endpoint has served no client since its return, or is a backup
	untested                 // the endpoint awaits its first active health check
	backupUntested
	pinnedDown // the endpoint has the client's sticky session, but is down
	down
	backupDown
)

// A candidate is an endpoint with its rank for one client. The lowest rank wins.
type candidate struct {
	endpoint        *Endpoint
	index           int // the position in resolution.candidates
	tier            tier
	score, tieBreak float64
	weight          float64 // the backend's weight, or 1 for a backup
}

func (c *candidate) isBetter(than *candidate) bool {
	switch {
	case c.tier != than.tier:
		return c.tier < than.tier
	case c.score != than.score:
		return c.score < than.score
	case c.tieBreak != than.tieBreak:
		return c.tieBreak < than.tieBreak
	}
	return c.index < than.index
}

// pick returns the best endpoint of r that l may try, if there is one. Otherwise shouldWait reports whether one may
// become available. A client waits for a healthy endpoint that is full rather than use one of a lower tier.
func (p *Pool) pick(r *resolution, l *Lease, policy Policy) (best candidate, shouldWait bool) {
	if policy != Hash && l.hasCookie() {
		if c, stays := p.searchPinned(r, l); stays {
			return c.result()
		}
	}
	c := picker{pool: p, from: r, lease: *l, policy: policy}
	c.search()
	return c.result()
}

// A picker holds the state of one search for a client's best endpoint. The order in which candidates are considered
// does not affect the result.
type picker struct {
	pool   *Pool
	from   *resolution
	lease  Lease // a copy, so that the original does not escape to the heap
	policy Policy
	isDraw bool // chance takes the place of the round robin; see candidate.easeIn

	best                  candidate
	considered            int
	someFull, primaryFull bool // whether any healthy endpoint is full, and whether a healthy non-backup endpoint is
	mayBeFreed            bool
}

// search finds the best endpoint for the client, and stores it in c.best. It skips candidates that cannot win.
func (c *picker) search() {
	switch r := c.from; {
	case c.policy == Hash:
		r.searchByHash(&c.lease, &c.best, c.consider)
	case r.index != nil && c.pool.IsActive() && r.index.ranking.hasPrimary():
		r.index.ranking.search(c, 1)
	default:
		for i := 0; i < len(r.endpoints); i++ {
			c.consider(i)
			i += c.countLosers(r.endpoints[i+1:])
		}
	}
}

// countLosers returns how many of the leading endpoints in rest cannot beat c.best, which precedes them in the list. It
// compares the best score that each can have for any client.
func (c *picker) countLosers(rest []*Endpoint) int {
	if c.best.tier != primary {
		return 0
	}
	rival, score, tieBreak := -1, c.best.score, c.best.tieBreak
	switch c.policy {
	case InOrder:
	case RoundRobin:
		turn := uint64(score)
		rival = slices.IndexFunc(rest, func(e *Endpoint) bool { return e.turn.Load() < turn })
	case LeastConnections:
		rival = slices.IndexFunc(rest, func(e *Endpoint) bool {
			load := float64(e.Leases()) / e.Backend.weight
			return load < score || load == score && float64(e.turn.Load()) < tieBreak
		})
	default:
		return 0
	}
	if rival < 0 {
		return len(rest)
	}
	return rival
}

func (c *picker) consider(i int) {
	p, l, e := c.pool, &c.lease, c.from.candidates[i]
	a := l.Admission()
	c.considered++
	isDown := e.isDown()
	if isDown && c.policy == Hash {
		isDown = e.hasFailed() || p.refuses(e) || l.retry.hasGivenUpOn(e)
	}
	switch {
	case !c.from.isCandidateFor(i, l, c.policy), e.Drained() && !l.outlastsDrain(e), l.retry.hasSkipped(e):
	case isDown && l.healthyOnly, c.avoidsSilent(e):
		c.mayBeFreed = c.mayBeFreed || l.healthyOnly
	case !l.healthyOnly && l.retry.hasFailed(e), !l.healthyOnly && l.retry.wouldRepeat(e), isDown && p.refuses(e):
	case isDown && a.awaitsRecoveryOf(e):
	case c.policy == Hash: // a sticky client waits for its own endpoint, so limits are checked only after the pick
		c.best.keepBetter(c.rank(e, isDown), i)
	case e.isAtLimit(l), a.isPaced() && !a.awaitsWindow(e, c.policy) && a.isWindowFull(e),
		c.policy != InOrder && a.isHeldBackBy(e):
		c.someFull = c.someFull || !isDown
		if !isDown && e.Backend.weight > 0 {
			c.primaryFull = true
		}
		c.mayBeFreed = c.mayBeFreed || a.waitsForLastResort()
	default:
		c.best.keepBetter(c.rank(e, isDown), i)
	}
}

func (c *picker) result() (best candidate, shouldWait bool) {
	best = c.best
	a := c.lease.Admission()
	switch {
	case best.endpoint == nil:
		return best, c.someFull || c.mayBeFreed
	case c.policy == Hash && best.tier < pinnedDown && c.lease.retry.awaitsProbeOf(best.endpoint):
		return candidate{}, true
	case a.isPaced() && a.awaitsWindow(best.endpoint, c.policy) && a.isWindowFull(best.endpoint):
		if c.policy == Hash {
			c.lease.retry.awaitedPacer = &best.endpoint.pacer
		}
		return candidate{}, true
	case c.policy == Hash && best.endpoint.isAtLimit(&c.lease): // a sticky client waits for its own endpoint
		return candidate{}, best.tier < pinnedDown || a.waitsForLastResort()
	case a.isHeldBackBy(best.endpoint): // a slow endpoint keeps its sticky clients, and does not cause a failover to a standby
		if c.policy == Hash {
			c.lease.retry.throttledAt = best.endpoint
		}
		return candidate{}, true
	case best.tier == avoided, best.tier == yielding && best.endpoint.Backend.weight > 0: // no client waits because of these ranks
	case c.primaryFull && best.tier > primary, c.someFull && best.tier > yielding:
		return candidate{}, true
	}
	return best, false
}

// keepBetter replaces c by rival if c is unset or ranks worse. index is the rival's position in the endpoint list,
// which breaks ties.
func (c *candidate) keepBetter(rival candidate, index int) {
	rival.index = index
	if c.endpoint == nil || rival.isBetter(c) {
		*c = rival
	}
}

// rank returns the tier and the score of e for the client.
func (c *picker) rank(e *Endpoint, isDown bool) candidate {
	l, policy := &c.lease, c.policy
	r := candidate{endpoint: e, tier: primary, weight: e.Backend.weight}
	if r.weight == 0 {
		r.tier, r.weight = backup, 1
	}
	switch isPinned := policy == Hash && l.pin == e.id; {
	case isPinned && isDown:
		r.tier = pinnedDown
	case isPinned && l.session.isOnBackup() && r.tier == backup:
		r.tier = pinnedBackup
	case isPinned:
		r.tier = pinned
	case isDown && r.tier == backup:
		r.tier = backupDown
	case isDown:
		r.tier = down
	case e.untested.Load() && r.tier == backup:
		r.tier = backupUntested
	case e.untested.Load():
		r.tier = untested
	case policy == Hash || !e.streakOf(l).isAvoided(e.Backend.pool):
	case r.tier == backup, e.streakOf(l).yieldsToStandby():
		r.tier = yielding
	case policy != InOrder:
		r.tier = avoided
	}
	switch policy {
	case InOrder: // all endpoints get the same score, so the first in the configuration wins
	case Hash:
		r.score = rendezvous(e.id, l.key) / r.weight
	case RoundRobin, LeastConnections:
		weight, turn := r.weight*e.warmthFor(l), float64(e.turn.Load())
		if c.isDraw {
			turn = rand.ExpFloat64() / weight
		}
		r.score, r.tieBreak = e.scores(policy, weight, turn)
		if policy == LeastConnections { // clients that pacing has queued for e count as its connections
			r.score += float64(e.waiters.Load()) / weight
		}
	}
	return r
}

// scores returns the load-balancing score of e under policy, and a tie-breaker, before any per-client adjustment. Lower
// is better.
func (e *Endpoint) scores(policy Policy, weight, turn float64) (score, tieBreak float64) {
	switch policy {
	case RoundRobin:
		return turn, 0
	case LeastConnections:
		return float64(e.Leases()) / weight, turn
	default:
		return 0, 0
	}
}

// rendezvous returns the score of an endpoint for a key in weighted rendezvous hashing. The score is deterministic and
// exponentially distributed. When an endpoint is removed, only its own clients move, and they spread over all others.
func rendezvous(id, key uint64) float64 {
	return -math.Log((float64(mix(id, key)>>11) + 0.5) / (1 << 53))
}

// mix hashes an endpoint ID and a client's key with the finalizer of SplitMix64, so that the scores of different
// endpoints are independent.
func mix(id, key uint64) uint64 {
	x := id ^ key
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// A Preview is the result of a dry run of load balancing: the endpoint that a client would get now, or why it would get
// none.
type Preview struct {
	Backend   int       // the index of the backend; 0 if there is no endpoint
	Endpoint  *Endpoint // nil if Err or IsRelayed is set
	Err       error     // the error that [Lease.Acquire] would return
	IsDown    bool      // the endpoint is down, but no better one is left
	IsRelayed bool      // no backend is directly reachable, so another member would relay the client
}

// Preview returns what [Lease.Acquire] would pick now for r, without changing any state. It ignores pacing.
func (p *Pool) Preview(r Request) Preview {
	for _, b := range p.backends {
		if b.CanRelayWithout((*Endpoint).Drained) {
			return Preview{Backend: b.Index, IsRelayed: true}
		}
	}
	trial := p.NewLease(r)
	switch c, shouldWait := p.pick(p.current(), &trial, trial.policy()); {
	case shouldWait:
		return Preview{Err: ErrBusy}
	case c.endpoint == nil:
		return Preview{Err: trial.noEndpoint()}
	default:
		return Preview{Backend: c.endpoint.Backend.Index, Endpoint: c.endpoint, IsDown: c.endpoint.isDown()}
	}
}
