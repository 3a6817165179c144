// Package reuse decides when an event loop may give memory to another client. It has two rules:
//
//   - What a callback releases is not reused until that callback has returned, since a caller up the stack may still use it.
//   - What existed when a callback panicked is never reused, since nobody knows what the callback has touched.
//
// The engine tells the [Guard] of each loop when a callback ends or panics. The code on the loop keeps its structs in a
// [List], releases lent buffers with [Guard.Release], and resets its scratch memory in [Guard.OnPanic]:
//
//	r, mark := requests.Get()
//	...
//	requests.Put(r, mark)
//
// Everything here belongs to one loop.
package reuse

import (
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
)

// A Guard tracks the callbacks and panics of one loop, to decide when memory may be reused. The zero value is ready.
type Guard struct {
	scope checked.Scope // must not be the last field, where Go would pad a zero-size struct

	callbacks   uint64 // number of callbacks that have ended
	panics      Mark
	hasPanicked bool // the current callback has panicked

	released []*buffers.Buffer // buffers released in the current callback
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

// Mark returns the mark to store with an object that starts being used now.
func (g *Guard) Mark() Mark { return g.panics }

// Allows reports whether an object with that mark may serve another request.
func (g *Guard) Allows(m Mark) bool { return m == g.panics }

// maxReleased bounds the buffers that wait for the end of a callback. Any more are left to the garbage collector.
const maxReleased = 1024

// Release calls [buffers.Put] when the current callback ends, for a buffer that a caller up the stack may still be
// reading.
func (g *Guard) Release(b *buffers.Buffer) {
	if b != nil && len(g.released) < maxReleased {
		g.released = append(g.released, b)
	}
}

// OnPanic registers reset to be called after each callback that has panicked. OnPanic must be called before the loop
// serves clients.
func (g *Guard) OnPanic(reset func()) { g.resets = append(g.resets, reset) }

// AddScratch registers scratch slices, which the checked build overwrites after each callback. Each must own its
// memory, use it from the front, and hold nothing that outlives a callback.
func (g *Guard) AddScratch(slices ...*[]byte) { g.scope.AddScratch(slices...) }

// Panicked records a recovered panic. If the callback was nested in another, the outer one continues.
func (g *Guard) Panicked() {
	g.panics++
	g.hasPanicked = true
}

// EndCallback is called by the loop after a callback, when no handler, timer or task is on the stack.
func (g *Guard) EndCallback() {
	g.callbacks++
	if checked.Enabled {
		g.scope.End()
	}
	if g.hasPanicked || len(g.released) > 0 {
		g.finishCallback()
	}
}

func (g *Guard) finishCallback() {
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
