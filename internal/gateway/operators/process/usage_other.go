//go:build !linux

package process

import (
	"runtime"

	"github.com/kzfast/kzfast/internal/util/memory"
)

const filesDirectory = "/dev/fd"

// openFiles reports that the kernel does not keep the number of open files.
func openFiles() (n int, ok bool) { return 0, false }

// residentMemory approximates the resident set size by the memory that the Go runtime holds.
func residentMemory() uint64 { return uint64(memory.ReadRuntime().Held) }

// usableCores is the number of cores that the process may keep busy.
func usableCores() float64 { return float64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0))) }
