package reuse

import (
	"testing"

	"github.com/kzfast/kzfast/internal/util/buffers"
)

func newInts(g *Guard, limit int) List[int] { return NewList(g, limit, func(n *int) { *n = 0 }) }

func TestObjectWaitsForTheEndOfTheCallback(t *testing.T) {
	g := new(Guard)
	l := newInts(g, 8)
	older, _ := l.Get()
	x, mark := l.Get()
	l.Put(older, mark)
	g.EndCallback()
	l.Put(x, mark)
	*x = 7 // by a caller that knows nothing of the Put
	if got, _ := l.Get(); got != older {
		t.Error("the object of the earlier callback is not reused")
	}
	if got, _ := l.Get(); got == x {
		t.Fatal("an object is reused in the callback that has released it")
	}
	g.EndCallback()
	if got, _ := l.Get(); got != x || *got != 0 {
		t.Errorf("reused: %v, with the value %d", got == x, *got)
	}
}

func TestListHasALimit(t *testing.T) {
	g := new(Guard)
	l := newInts(g, 2)
	for range 5 {
		l.Put(l.Get())
	}
	if len(l.items) != 2 {
		t.Errorf("it keeps %d objects, want 2", len(l.items))
	}
}

func TestNothingFromBeforeAPanicIsReused(t *testing.T) {
	g := new(Guard)
	l := newInts(g, 8)
	idle, _ := l.Get()
	released, _ := l.Get()
	inUse, mark := l.Get()
	l.Put(idle, mark)
	g.EndCallback()
	l.Put(released, mark)
	g.Panicked()
	g.EndCallback()
	l.Put(inUse, mark)
	g.EndCallback()
	fresh, mark := l.Get()
	if fresh == idle || fresh == released || fresh == inUse {
		t.Fatal("an old object is reused")
	}
	l.Put(fresh, mark)
	g.EndCallback()
	if got, _ := l.Get(); got != fresh {
		t.Error("reuse does not begin again")
	}
}

// isPooled relies on buffers.Put, which changes the length.
func isPooled(b *buffers.Buffer) bool { return string(b.B) != "bytes" }

func TestBufferWaitsForTheEndOfTheCallback(t *testing.T) {
	g, b := new(Guard), buffers.Clone([]byte("bytes"))
	g.Release(b)
	if isPooled(b) {
		t.Fatal("it is pooled at once")
	}
	g.EndCallback()
	if !isPooled(b) {
		t.Error("it is never pooled")
	}
}

func TestPanicDropsBuffersAndResetsScratchAfterTheCallback(t *testing.T) {
	g, b, resets := new(Guard), buffers.Clone([]byte("bytes")), 0
	g.OnPanic(func() { resets++ })
	g.Release(b)
	g.Panicked()
	if resets > 0 {
		t.Fatal("scratch memory is reset while an outer callback may use it")
	}
	g.EndCallback()
	g.EndCallback()
	if resets != 1 || isPooled(b) {
		t.Errorf("%d resets, pooled: %v", resets, isPooled(b))
	}
}
