// Package reuse decides when an event loop may give memory to another client. It has two rules:
//
//   - What a callback releases is not reused until that callback has returned, since a caller up the stack may still use it.
//   - What existed when a callback panicked is never reused, since nobody knows what the callback has touched.
//
// The engine tells the [Guard] of each loop when a callback ends or panics. The code on the loop keeps its structs in a
// [List], releases lent buffers with [Guard.Release], and resets its scratch memory in [Guard.OnPanic]:
//
//	v, mark := visits.Get()
//	...
//	visits.Put(v, mark)
//
// Everything here belongs to one loop.
package reuse

import (
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
)

// A Guard follows the callbacks of one loop. The zero value is ready.
type Guard struct {
	scope checked.Scope // first, where an empty field takes no space

	callbacks   uint64 // that have ended
	panics      Mark
	hasPanicked bool // in the present callback

	released []*buffers.Buffer // in the present callback
	resets   []func()
}

// Of returns the guard of a loop that has a method Reuse. Any other loop gets a guard that never allows reuse.
func Of(loop any) *Guard {
	if l, ok := loop.(interface{ Reuse() *Guard }); ok {
		return l.Reuse()
	}
	return new(Guard)
}

// A Mark tells whether the loop has panicked since an object was taken into use.
type Mark uint16

// Mark returns the mark for an object that is taken into use now.
func (g *Guard) Mark() Mark { return g.panics }

// Allows reports whether an object with that mark may serve another request.
func (g *Guard) Allows(m Mark) bool { return m == g.panics }

// maxReleased bounds the buffers that wait for the end of a callback. The garbage collector gets the others.
const maxReleased = 1024

// Release is [buffers.Put] at the end of the present callback, for a buffer whose bytes a caller may be reading.
func (g *Guard) Release(b *buffers.Buffer) {
	if b != nil && len(g.released) < maxReleased {
		g.released = append(g.released, b)
	}
}

// OnPanic has reset called after each callback that has panicked. It must be called before the loop serves clients.
func (g *Guard) OnPanic(reset func()) { g.resets = append(g.resets, reset) }

// AddScratch names slices that own their memory, use it from the front, and mean nothing once a callback has returned.
// The checked build overwrites them then.
func (g *Guard) AddScratch(slices ...*[]byte) { g.scope.AddScratch(slices...) }

// Panicked records a panic that was recovered. The callback may be nested in another, which goes on.
func (g *Guard) Panicked() {
	g.panics++
	g.hasPanicked = true
}

// EndCallback says that no handler, timer or task is on the stack.
func (g *Guard) EndCallback() {
	g.callbacks++
	if checked.Enabled {
		g.scope.End()
	}
	if g.hasPanicked || len(g.released) > 0 {
		g.settle()
	}
}

func (g *Guard) settle() {
	if g.hasPanicked {
		g.hasPanicked, g.released = false, nil
		for _, reset := range g.resets {
			reset()
		}
		return
	}
	for i, b := range g.released {
		buffers.Put(b)
		g.released[i] = nil
	}
	g.released = g.released[:0]
}
