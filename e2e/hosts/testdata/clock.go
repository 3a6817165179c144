// This file and clock_amd64.s are added to cmd/kzfast in a build for tests. They shift the wall clock of the whole
// process and leave its monotonic clock alone, as settimeofday does. Time namespaces do the opposite, and a patched
// package time would have every package compiled again.

package main

import (
	"os"
	"syscall"
)

var (
	clockOffset      *byte   // seconds, as an int64 in a file that the test writes
	realClockGettime uintptr // in the vDSO
)

// hookClock redirects the runtime's calls of clock_gettime.
func hookClock()

func init() {
	f, err := os.Open(os.Getenv("TEST_CLOCK_FILE"))
	if err != nil {
		panic(err)
	}
	defer f.Close()
	shared, err := syscall.Mmap(int(f.Fd()), 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	clockOffset = &shared[0]
	hookClock()
}
