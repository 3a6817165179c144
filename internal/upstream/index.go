package upstream

import (
	"net/netip"
	"slices"
)

// minIndexed is the number of endpoints from which an index is faster than a scan.
const minIndexed = 32

// An index lets a large pool pick an endpoint without scanning them all. It never changes the result.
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
		policy = LeastConnections // for new sessions
	}
	x := &index{byID: make(map[uint64][]int, len(r.candidates)), ranking: newRanking(r.endpoints, policy)}
	for i, e := range r.candidates {
		x.ids, x.byID[e.id] = append(x.ids, e.id), append(x.byID[e.id], i)
		x.maxWeight = max(x.maxWeight, e.Backend.weight)
	}
	return x
}

// searchByHash calls consider with the index of each endpoint that could beat best for the hash key of l. consider updates
// best.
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
			// A score is -ln(u)/weight, which is at least (1-u)/maxWeight. The margin covers rounding.
			floor := max(1-best.score*x.maxWeight-1e-9, 0)
			i += countBelow(x.ids[i:], l.key, uint64(floor*(1<<53))<<11)
		}
		if i < len(x.ids) {
			consider(i)
		}
	}
}

// countBelow returns how many leading ids have a hash below floor.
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

// An endpointKey identifies an endpoint across the pools of a service.
type endpointKey struct {
	backend *BackendState
	addr    netip.AddrPort
}

func (b *Backend) keyAt(addr netip.AddrPort) endpointKey { return endpointKey{b.BackendState, addr} }

func (e *Endpoint) key() endpointKey { return e.Backend.keyAt(e.Addr) }

// A Set is a set of endpoints. The zero value is empty.
type Set struct {
	list   []*Endpoint
	states map[*endpointState]bool // nil while the list is short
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

// Has reports whether s has e, or the same endpoint of another pool.
func (s Set) Has(e *Endpoint) bool {
	if s.states == nil {
		return e.isIn(s.list)
	}
	return s.states[e.endpointState]
}

func (s Set) hasAll(list []*Endpoint) bool {
	return !slices.ContainsFunc(list, func(e *Endpoint) bool { return !s.Has(e) })
}
