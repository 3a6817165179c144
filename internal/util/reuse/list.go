package reuse

import (
	"math/rand/v2"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// A List is a free list that follows the rules of its [Guard].
type List[T any] struct {
	guard *Guard
	limit int
	reset func(*T)

	items    []*T
	ready    int    // number of reusable items, at the front, which earlier callbacks have put
	callback uint64 // the callback in which the remaining items were put
	mark     Mark   // the mark that all items share
}

// NewList returns a list that keeps up to limit objects. reset clears an object. It is called by Put, so that an idle
// object refers to nothing, and again by Get, in case a caller has written to the object after Put.
func NewList[T any](g *Guard, limit int, reset func(*T)) List[T] {
	return List[T]{guard: g, limit: limit, reset: reset}
}

// Get returns a used object or a new one, and the mark for Put.
func (l *List[T]) Get() (*T, Mark) {
	l.catchUp()
	if l.ready == 0 {
		return new(T), l.mark
	}
	l.ready--
	x, last := l.items[l.ready], len(l.items)-1
	l.items[l.ready] = l.items[last]
	l.items[last] = nil
	l.items = l.items[:last]
	if checked.Enabled {
		checked.Reclaim(x)
	}
	l.reset(x)
	return x, l.mark
}

// Put resets x, and keeps it for a later callback unless the loop has panicked since Get.
func (l *List[T]) Put(x *T, m Mark) {
	l.catchUp()
	l.reset(x)
	if checked.Enabled && l.guard.Allows(m) {
		l.guard.scope.Hold(x)
		// Discard half of the objects, so that the quarantine detects writes after release. Reuse the other half as
		// usual, so that tests detect an incomplete reset.
		if rand.N(2) == 0 {
			return
		}
	}
	if l.guard.Allows(m) && len(l.items) < l.limit {
		l.items = append(l.items, x)
	}
}

// Clear leaves the idle objects to the garbage collector.
func (l *List[T]) Clear() { l.items, l.ready = nil, 0 }

func (l *List[T]) catchUp() {
	g := l.guard
	if !g.Allows(l.mark) {
		l.Clear()
		l.mark = g.Mark()
	}
	if l.callback != g.callbacks {
		l.ready, l.callback = len(l.items), g.callbacks
	}
}
