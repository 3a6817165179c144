//go:build checked

package reuse

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
)

// Each case has an object that it has just put back, and a buffer that it still owns.
func TestCheckedBuild(t *testing.T) {
	type loop struct {
		Guard
		list   List[int]
		object *int
		buffer *buffers.Buffer
	}
	for name, c := range map[string]struct {
		run  func(l *loop)
		want string // the first line of the only fault
	}{
		"write in the callback":   {func(l *loop) { *l.object = 1; l.EndCallback() }, ""},
		"write after it":          {func(l *loop) { l.EndCallback(); *l.object = 1; l.list.Get() }, "write after release: int"},
		"second Put of an object": {func(l *loop) { l.list.Put(l.object, l.Mark()) }, "second release: int"},
		"reuse": {func(l *loop) {
			for range 100 {
				l.EndCallback()
				x, mark := l.list.Get()
				*x = 1
				l.list.Put(x, mark)
			}
		}, ""},
		"second Put of a buffer": {func(l *loop) { buffers.Put(l.buffer); buffers.Put(l.buffer) }, "second release: buffer"},
		"Put and Release":        {func(l *loop) { buffers.Put(l.buffer); l.Release(l.buffer); l.EndCallback() }, "second release: buffer"},
		"Append after Put":       {func(l *loop) { buffers.Put(l.buffer); buffers.Append(l.buffer, []byte("x")) }, "write after release: buffer"},
		"read in the callback":   {func(l *loop) { l.Release(l.buffer); checked.Inspect(l.buffer.B); l.EndCallback() }, ""},
		"read after Grow": {func(l *loop) {
			old := l.buffer.B
			buffers.Grow(l.buffer, 1000)
			checked.Inspect(old)
		}, "released memory in the output"},
		"read of old scratch": {func(l *loop) {
			old := l.buffer.B[20:]
			l.AddScratch(&l.buffer.B)
			l.buffer.Reset()
			l.EndCallback()
			checked.Inspect(old)
		}, "released memory in the output"},
	} {
		t.Run(name, func(t *testing.T) {
			checked.Flush()
			var got string
			checked.OnFault(func(message string) {
				first, _, _ := strings.Cut(strings.TrimPrefix(message, checked.Prefix), "\n")
				got += first
			})
			defer checked.OnFault(nil)
			l := &loop{buffer: buffers.Clone(make([]byte, 50))}
			l.list = newInts(&l.Guard, 8)
			l.object, _ = l.list.Get()
			l.list.Put(l.object, l.Mark())
			c.run(l)
			if checked.Flush(); got != c.want {
				t.Errorf("got the fault %q, want %q", got, c.want)
			}
		})
	}
}
