//go:build unix

package check

import (
	"math"
	"syscall"
)

// openFilesLimit returns the hard limit on open files, since a Go program raises its soft limit to that value at
// startup.
func openFilesLimit() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int64(min(uint64(limit.Max), math.MaxInt64))
}
