//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"testing"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// Each way in which a loop recovers a panic tells its guard. It is not parallel, since the pools of buffers are shared.
func TestPanicEndsReuse(t *testing.T) {
	for name, run := range map[string]func(t *testing.T, e *Engine, callback func()){
		"a task": func(_ *testing.T, e *Engine, callback func()) { e.Loop(0).Post(callback) },
		"a timer": func(t *testing.T, e *Engine, callback func()) {
			onLoop(t, e.Loop(0), func() { e.Loop(0).After(0, callback) })
		},
		"Data": func(t *testing.T, e *Engine, callback func()) {
			_, _ = dial(t, listen(t, e, (&funcs{data: func(*Conn, []byte) { callback() }}).on).Addr()).Write([]byte("x"))
		},
		"Closed": func(t *testing.T, e *Engine, callback func()) {
			dial(t, listen(t, e, (&funcs{closed: func(*Conn, error) { callback() }}).on).Addr()).Close()
		},
		"a carried conn": func(t *testing.T, e *Engine, callback func()) {
			k, _ := carry(t, e.Loop(0), 0, (&funcs{data: func(*Conn, []byte) { callback() }}).on)
			onLoop(t, e.Loop(0), func() { k.x.Receive([]byte("x")) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			l, wasReset := e.Loop(0), make(chan bool, 1)
			onLoop(t, l, func() { l.Reuse().OnPanic(func() { wasReset <- true }) })
			var mark reuse.Mark
			b := buffers.Get(100)
			run(t, e, func() {
				mark = l.Reuse().Mark()
				buffers.Put(b)
				panic("planted")
			})
			receive(t, "the reset of scratch memory", wasReset)
			onLoop(t, l, func() {
				if l.Reuse().Allows(mark) || buffers.Get(100) == b {
					t.Error("what the callback has touched may be reused")
				}
			})
			until(t, l, "buffers are pooled again", func() bool {
				b := buffers.Clone([]byte("x"))
				buffers.Put(b)
				return len(b.B) != 1
			})
		})
	}
}

// A carried conn's handler runs inside that of its carrier, so its return ends no callback.
func TestObjectIsReusedAfterTheOutermostCallback(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l := e.Loop(0)
	list, seen := reuse.NewList(l.Reuse(), 8, func(*int) {}), make(map[*int]bool)
	k, _ := carry(t, l, 0, (&funcs{data: func(*Conn, []byte) {
		x, mark := list.Get()
		seen[x] = true
		list.Put(x, mark)
	}}).on)
	tunnel := dial(t, listen(t, e, (&funcs{data: func(c *Conn, p []byte) {
		k.x.Receive(p)
		k.x.Receive(p)
		c.Write(p)
	}}).on).Addr())
	for range 3 {
		roundTrip(t, tunnel, []byte("x"))
	}
	onLoop(t, l, func() {
		if len(seen) != 2 {
			t.Errorf("%d objects, want 2", len(seen))
		}
	})
}
