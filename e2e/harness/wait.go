//go:build linux

package harness

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"
)

// Eventually waits until cond holds and fails the test when it does not
// within the given time, which is a bound for a hung system, not a figure.
func Eventually(t *testing.T, within time.Duration, cond func() bool, format string, args ...any) {
	t.Helper()
	if !Holds(within, cond) {
		t.Fatalf(format+" within %v", append(args, within)...)
	}
}

// Holds reports whether cond becomes true within the given time. Many conditions start a process,
// so the interval grows with the wait, from 10 ms to 200 ms.
func Holds(within time.Duration, cond func() bool) bool {
	start := time.Now()
	for !cond() {
		waited := time.Since(start)
		if waited > within {
			return cond()
		}
		time.Sleep(min(max(waited/10, 10*time.Millisecond), 200*time.Millisecond))
	}
	return true
}

// A Spread describes a set of durations.
type Spread []time.Duration

// At is the value below which the share q of all lies.
func (s Spread) At(q float64) time.Duration {
	if len(s) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(s))
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)]
}

// String gives the figures of a line: p50, p99 and max in seconds.
func (s Spread) String() string {
	return fmt.Sprintf("p50 %.2f s p99 %.2f s max %.2f s", s.At(0.5).Seconds(), s.At(0.99).Seconds(), s.At(1).Seconds())
}

// Absolute is a path that holds in any working folder.
func Absolute(t *testing.T, path string) string {
	t.Helper()
	abs, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return abs
}

func Itoa(n int) string { return strconv.Itoa(n) }

func Atoi(t testing.TB, s string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// DemoPatience bounds the wait for anything the demo does; it is generous
// because the machine may be busy.
const DemoPatience = 60 * time.Second
