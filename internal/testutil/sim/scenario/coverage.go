//go:build linux

package scenario

import (
	"fmt"
	"math/rand/v2"
)

// Coverage counts tuples of values from different dimensions. A tuple is feasible if some scenario has it.
type Coverage struct{ Covered, Feasible int }

// Complete reports whether every feasible tuple is covered.
func (c Coverage) Complete() bool { return c.Covered == c.Feasible }

// Percent returns the covered share, rounded down.
func (c Coverage) Percent() int {
	if c.Complete() {
		return 100
	}
	return 100 * c.Covered / c.Feasible
}

// String returns a text such as "30 of 40 (75%)".
func (c Coverage) String() string {
	return fmt.Sprintf("%d of %d (%d%%)", c.Covered, c.Feasible, c.Percent())
}

// tuples tracks the coverage of all pairs, or of all triples. A tuple's key has its value IDs as digits, in ascending order.
type tuples struct {
	Coverage
	size      int    // 2 or 3
	base      int    // the number of values
	uncovered []bool // by key; false for infeasible tuples
	queue     []int  // in random order: the keys of all uncovered tuples, and of some that have been covered since
}

func newTuples(s *space, size int, r *rand.Rand) *tuples {
	t := &tuples{size: size, base: len(s.values)}
	keys := 1
	for range size {
		keys *= t.base
	}
	t.uncovered = make([]bool, keys)
	t.enumerate(s, make([]int, 0, size), 0)
	t.Feasible = len(t.queue)
	r.Shuffle(len(t.queue), func(i, j int) { t.queue[i], t.queue[j] = t.queue[j], t.queue[i] })
	return t
}

// enumerate adds the feasible tuples that continue a prefix with IDs from start on.
func (t *tuples) enumerate(s *space, prefix []int, start int) {
	if len(prefix) == t.size {
		t.uncovered[t.key(prefix)] = true
		t.queue = append(t.queue, t.key(prefix))
		return
	}
	for id := start; id < t.base; id++ {
		if longer := append(prefix, id); s.feasible(longer...) {
			t.enumerate(s, longer, s.later(id))
		}
	}
}

func (t *tuples) isUncovered(ids ...int) bool { return t.uncovered[t.key(ids)] }

func (t *tuples) cover(ids ...int) {
	if key := t.key(ids); t.uncovered[key] {
		t.uncovered[key] = false
		t.Covered++
	}
}

// nextUncovered returns the IDs of an uncovered tuple, or nil.
func (t *tuples) nextUncovered() []int {
	for ; len(t.queue) > 0; t.queue = t.queue[1:] {
		if t.uncovered[t.queue[0]] {
			return t.decode(t.queue[0])
		}
	}
	return nil
}

func (t *tuples) key(ids []int) int {
	if t.size == 2 {
		return min(ids[0], ids[1])*t.base + max(ids[0], ids[1])
	}
	low, high := min(ids[0], ids[1], ids[2]), max(ids[0], ids[1], ids[2])
	middle := ids[0] + ids[1] + ids[2] - low - high
	return (low*t.base+middle)*t.base + high
}

func (t *tuples) decode(key int) []int {
	ids := make([]int, t.size)
	for i := t.size - 1; i >= 0; i-- {
		ids[i], key = key%t.base, key/t.base
	}
	return ids
}
