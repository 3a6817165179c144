package testkit

import (
	"io"
	"sync"
	"testing"
)

// Output is t.Output, but discards what is written after the test, where t.Output may panic. memberlist does not wait
// for all its goroutines when it shuts down, and some of them log.
func Output(t testing.TB) io.Writer {
	o := &output{w: t.Output()}
	t.Cleanup(func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.w = io.Discard
	})
	return o
}

type output struct {
	mu sync.Mutex
	w  io.Writer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.w.Write(p)
}
