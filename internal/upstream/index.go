package upstream

import (
	"math"
	"net/netip"
	"slices"
	"sync/atomic"
)

// minIndexed is the smallest number of endpoints for which an index is faster than a linear scan.
const minIndexed = 32

// An index lets a large pool pick an endpoint without scanning all of them. It picks the same endpoint as a full scan
// would.
type index struct {
	ids       []uint64         // the ID of each entry of resolution.candidates
	byID      map[uint64][]int // the positions in ids of each ID; several backends may have the same address
	maxWeight float64
	ranking   *ranking
}

// newIndex builds the lookup tables for the endpoints of r. It returns nil for a small pool, where a scan is faster.
func newIndex(r *resolution, policy Policy) *index {
	if len(r.endpoints) < minIndexed {
		return nil
	}
	if policy == Hash {
		policy = LeastConnections // rank by the policy that Hash uses for clients without a session
	}
	x := &index{byID: make(map[uint64][]int, len(r.candidates)), ranking: newRanking(r.endpoints, policy)}
	for i, e := range r.candidates {
		x.ids, x.byID[e.id] = append(x.ids, e.id), append(x.byID[e.id], i)
		x.maxWeight = max(x.maxWeight, e.Backend.weight)
	}
	return x
}

// searchByHash calls consider with the index of each endpoint that could beat best for the hash key of l. consider
// updates best.
//
// All members and releases must agree on the result of rendezvous hashing, so every endpoint has to be hashed. But only
// the few with a high hash can win, and only those are scored.
func (r *resolution) searchByHash(l *Lease, best *candidate, consider func(i int)) {
	x := r.index
	if x == nil {
		for i := range r.candidates {
			consider(i)
		}
		return
	}
	for _, i := range x.byID[l.pin] {
		consider(i)
	}
	if best.endpoint != nil && best.tier == pinned {
		return
	}
	for i := 0; i < len(x.ids); i++ {
		if best.tier == primary {
			// Skip the endpoints whose hash is too low to win. For a hash u in (0, 1), the score -ln(u)/weight is at
			// least (1-u)/maxWeight. The margin of 1e-9 covers rounding.
			floor := max(1-best.score*x.maxWeight-1e-9, 0)
			i += countBelow(x.ids[i:], l.key, uint64(floor*(1<<53))<<11)
		}
		if i < len(x.ids) {
			consider(i)
		}
	}
}

// countBelow returns how many of the leading endpoint IDs hash below floor for key, and so cannot win.
func countBelow(ids []uint64, key, floor uint64) int {
	for i, id := range ids {
		if mix(id, key) >= floor {
			return i
		}
	}
	return len(ids)
}

// listedAt returns the endpoint of b at addr if the latest DNS answer has that address, and otherwise nil.
func (r *resolution) listedAt(b *Backend, addr netip.AddrPort) *Endpoint {
	if r.index == nil {
		return find(r.endpoints, b, addr)
	}
	for _, i := range r.index.byID[endpointID(addr)] {
		if e := r.candidates[i]; r.isListed(i) && e.key() == b.keyAt(addr) {
			return e
		}
	}
	return nil
}

// An endpointKey identifies an endpoint across reloads.
type endpointKey struct {
	backend *BackendState
	addr    netip.AddrPort
}

func (b *Backend) keyAt(addr netip.AddrPort) endpointKey { return endpointKey{b.BackendState, addr} }

func (e *Endpoint) key() endpointKey { return e.Backend.keyAt(e.Addr) }

// A Set is a set of endpoints. The zero value is empty.
type Set struct {
	list   []*Endpoint
	states map[*endpointState]bool // indexes the endpoints for fast lookup; nil while there are few
}

// SetOf returns a set of the endpoints in list, which it retains. It allocates only for a long list.
func SetOf(list []*Endpoint) Set {
	s := Set{list: slices.Clip(list)}
	if len(list) >= minIndexed {
		s.states = make(map[*endpointState]bool, len(list))
		for _, e := range list {
			s.states[e.endpointState] = true
		}
	}
	return s
}

func (s *Set) add(e *Endpoint) {
	s.list = append(s.list, e)
	if s.states == nil {
		*s = SetOf(s.list)
	} else {
		s.states[e.endpointState] = true
	}
}

// Has reports whether s contains e, or the endpoint that corresponds to e in another configuration's pool.
func (s Set) Has(e *Endpoint) bool {
	if s.states == nil {
		return e.isIn(s.list)
	}
	return s.states[e.endpointState]
}

func (s Set) hasAll(list []*Endpoint) bool {
	return !slices.ContainsFunc(list, func(e *Endpoint) bool { return !s.Has(e) })
}

// A ranking is a tournament tree that finds the best endpoint of a large pool, for all policies but Hash. Each node
// names the endpoint with the best possible score in its subtree, so a search can skip every subtree that cannot win.
//
// The tree is lock-free. A writer recomputes each value after storing it, so the tree is exact whenever no update is in
// progress. A search that overlaps with an update may return the second-best endpoint, but always checks the current
// state of the endpoints that it considers.
type ranking struct {
	policy    Policy
	endpoints []*Endpoint
	bounds    []bound
	winners   []atomic.Int32 // node 1 is the root, node n has the children 2n and 2n+1, and the leaves are the second half
}

// A bound is a lower limit on an endpoint's load-balancing score for any client; the lowest score wins. It holds the
// bits of floats that are never negative, which sort as the floats do.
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

// boundOf returns the best load-balancing score that e can have for any client. It ignores the factors that can only
// make the score worse: the rate limit, connect throttling, slow starts and failing clients.
func (t *ranking) boundOf(e *Endpoint) (score, tieBreak uint64) {
	b := e.Backend
	isFull := b.pool.o.Maximum > 0 && e.Leases() >= b.pool.o.Maximum
	if isFull || b.weight == 0 || e.isDown() || e.untested.Load() || e.Drained() {
		return unavailable, 0
	}
	x, y := e.scores(t.policy, b.weight, float64(e.turn.Load()))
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

// beats reports whether the best possible rank of endpoint i is better (lower) than a rival's, comparing score,
// tieBreak and index in that order.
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

// hasPrimary reports whether some endpoint is healthy, is below its connection limit and is not a backup. Without such
// an endpoint, searching the tree is no faster than a scan.
func (t *ranking) hasPrimary() bool { return t.bounds[t.winners[1].Load()].score.Load() != unavailable }

// search passes the picker c each endpoint under the tree node top that could beat c's best so far. It starts with the
// subtree's best endpoint, and then recurses into the sibling subtrees on the path up from that leaf.
func (t *ranking) search(c *picker, top int) {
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
