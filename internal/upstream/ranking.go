package upstream

import (
	"math"
	"sync/atomic"
)

// A ranking is a tournament tree over the listed endpoints of a large pool, for all policies but Hash. Each node names the
// endpoint with the lowest bound below it, so a search can skip every subtree that cannot win.
//
// It takes no lock. Whoever writes a value computes it again afterwards, so the tree is exact whenever no update is in
// progress. A search that overlaps with one may settle for a runner-up, but judges each endpoint by its real state.
type ranking struct {
	policy    Policy
	endpoints []*Endpoint
	bounds    []bound
	winners   []atomic.Int32 // node 1 is the root, node n has the children 2n and 2n+1, and the leaves are the second half
}

// A bound is a lower limit on an endpoint's load-balancing score for any client; the lowest score wins. It holds the bits of
// floats that are never negative, which sort as the floats do.
type bound struct{ score, tieBreak atomic.Uint64 }

// unavailable is the worst score. It is given to an endpoint that is full, down, untested, drained or only a backup.
const unavailable = math.MaxUint64

func newRanking(endpoints []*Endpoint, policy Policy) *ranking {
	n := len(endpoints)
	t := &ranking{policy: policy, endpoints: endpoints, bounds: make([]bound, n), winners: make([]atomic.Int32, 2*n)}
	for i := range n {
		t.updateBound(i)
		t.winners[n+i].Store(int32(i))
	}
	for node := n - 1; node > 0; node-- {
		t.updateWinner(node)
	}
	return t
}

// update recomputes the tree after the endpoint with index i has changed.
func (t *ranking) update(i int) {
	if t.updateBound(i) {
		for node := (len(t.endpoints) + i) / 2; node > 0; node /= 2 {
			t.updateWinner(node)
		}
	}
}

func (t *ranking) updateBound(i int) (changed bool) {
	for b := &t.bounds[i]; ; changed = true {
		score, tieBreak := t.boundOf(t.endpoints[i])
		switch {
		case b.score.Load() != score:
			b.score.Store(score)
		case b.tieBreak.Load() != tieBreak:
			b.tieBreak.Store(tieBreak)
		default:
			return changed
		}
	}
}

// boundOf returns the best rank that e can have. It ignores what can only make the rank worse: a slow start, the rate
// limit, the pacer and a streak of errors.
func (t *ranking) boundOf(e *Endpoint) (score, tieBreak uint64) {
	b := e.Backend
	isFull := b.pool.o.Maximum > 0 && e.Leases() >= b.pool.o.Maximum && !b.pool.view.SeparateLimits
	if isFull || b.weight == 0 || e.isDown() || e.untested.Load() || e.Drained() {
		return unavailable, 0
	}
	x, y := e.scores(t.policy, b.weight)
	return math.Float64bits(x), math.Float64bits(y)
}

func (t *ranking) updateWinner(node int) {
	for {
		winner, rival := t.winners[2*node].Load(), t.winners[2*node+1].Load()
		if b := &t.bounds[winner]; t.beats(rival, b.score.Load(), b.tieBreak.Load(), winner) {
			winner = rival
		}
		if t.winners[node].Load() == winner {
			return
		}
		t.winners[node].Store(winner)
	}
}

// beats reports whether the best possible rank of endpoint i is better (lower) than a rival's, comparing score, tieBreak and
// index in that order.
func (t *ranking) beats(i int32, score, tieBreak uint64, index int32) bool {
	if own := t.bounds[i].score.Load(); own != score {
		return own < score
	}
	own := t.bounds[i].tieBreak.Load()
	if own != tieBreak {
		return own < tieBreak
	}
	return i < index
}

// hasPrimary reports whether some endpoint is healthy, has room and is no backup. Without one, searching the tree is no
// faster than a scan.
func (t *ranking) hasPrimary() bool { return t.bounds[t.winners[1].Load()].score.Load() != unavailable }

// search offers c each endpoint under the tree node top that could beat c's best so far: first the subtree's best endpoint,
// then recursively the sibling subtrees on the path up from its leaf.
func (t *ranking) search(c *choice, top int) {
	i, best := t.winners[top].Load(), &c.best
	if best.tier == primary && !t.beats(i, math.Float64bits(best.score), math.Float64bits(best.tieBreak), int32(best.index)) {
		return
	}
	c.consider(int(i))
	for node := len(t.endpoints) + int(i); node != top; node /= 2 {
		t.search(c, node^1)
	}
}

// rerank updates the position of e in the active pool's ranking. Call it after changing anything that [ranking.boundOf]
// reads. e may belong to an earlier pool of the service.
func (e *Endpoint) rerank() {
	r := e.Backend.pool.active.Load().resolved.Load()
	if r.index == nil {
		return
	}
	for _, i := range r.index.byID[e.id] {
		if r.isListed(i) {
			r.index.ranking.update(i)
		}
	}
}

// rerankAll updates the ranking of all endpoints, which may have changed while r was being built.
func (r *resolution) rerankAll() {
	if r.index != nil {
		for i := range r.endpoints {
			r.index.ranking.update(i)
		}
	}
}
