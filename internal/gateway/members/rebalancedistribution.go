package members

import (
	"math"
	"slices"
)

// tolerance is the fraction of its fair share by which a member may deviate while the cluster still counts as balanced.
const tolerance = 0.1

// A MemberLoad holds the load of one cluster member that takes part in rebalancing.
type MemberLoad struct {
	ID      string
	Clients int
	Weight  int // at least 1
	IsFull  bool

	// Only a [RebalancePacer] uses the following fields.
	IsUnproven bool // its clients may still be waiting for a backend, so they do not count as a gain yet
	IsFailing  bool // its latest clients have failed
}

func (m MemberLoad) isSame(other MemberLoad) bool {
	return m.ID == other.ID && m.Weight == other.Weight
}

// A distribution compares each member's client count with its fair share.
type distribution struct {
	surplus map[string]int // clients above the share, by member ID
	deficit map[string]int // clients below the share, by member ID
	isEven  bool
}

// measure computes each member's fair share in proportion to its weight, and its deviation from that share. If there
// are fewer clients than expected, the shares include the missing ones.
func measure(members []MemberLoad, expected int) distribution {
	missing := max(expected-total(members), 0)
	unit := perWeight(members, missing)
	members = slices.DeleteFunc(slices.Clone(members), func(m MemberLoad) bool { // a full member cannot take its share
		return m.IsFull && float64(m.Clients) < unit*float64(m.Weight)
	})
	unit = perWeight(members, missing)
	d := distribution{surplus: make(map[string]int), deficit: make(map[string]int), isEven: true}
	for _, m := range members {
		share := unit * float64(m.Weight)
		excess := float64(m.Clients) - share
		if excess >= 1 { // a fraction of a client would be passed around forever
			d.surplus[m.ID] = int(excess)
		} else if excess < 0 {
			d.deficit[m.ID] = int(math.Ceil(-excess))
		}
		d.isEven = d.isEven && math.Abs(excess) <= max(tolerance*share, 1)
	}
	d.isEven = d.isEven || len(d.surplus) == 0
	return d
}

func perWeight(members []MemberLoad, missing int) float64 {
	weights := 0
	for _, m := range members {
		weights += m.Weight
	}
	return float64(total(members)+missing) / float64(max(weights, 1))
}

func total(members []MemberLoad) (clients int) {
	for _, m := range members {
		clients += m.Clients
	}
	return clients
}

func divideUp(a, b int) int { return (a + b - 1) / b }
