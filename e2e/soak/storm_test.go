//go:build linux

package soak

import (
	"runtime"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// storms are several of them.
type storms []harness.Storm

// worst is the longest way back of all.
func (l storms) worst() (d time.Duration) {
	for _, w := range l {
		d = max(d, w.Back.At(1))
	}
	return d
}

// least is the time that the costliest storm takes when no CPU ever waits.
func (l storms) least() (d time.Duration) {
	for _, w := range l {
		d = max(d, (w.Clients+w.Members)/time.Duration(runtime.NumCPU()))
	}
	return d
}

// most is the largest count of one storm.
func (l storms) most(count func(w harness.Storm) int) (n int) {
	for _, w := range l {
		n = max(n, count(w))
	}
	return n
}

func (l storms) sum(count func(w harness.Storm) int) (n int) {
	for _, w := range l {
		n += count(w)
	}
	return n
}

// none adds the figures that must be zero.
func (r *report) none(l storms) {
	for _, f := range []struct {
		what  string
		count func(w harness.Storm) int
	}{
		{"clients sent to the lost member twice", func(w harness.Storm) int { return w.Twice }},
		{"clients not back after 30 s", func(w harness.Storm) int { return w.Out }},
		{"clients cut off from living members", func(w harness.Storm) int { return w.Others }},
	} {
		n := l.sum(f.count)
		r.goal(f.what, n == 0, harness.Itoa(n), "0")
	}
}
