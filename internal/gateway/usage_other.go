//go:build !linux

package gateway

import "github.com/kzfast/kzfast/internal/memory"

const filesDirectory = "/dev/fd"

// openFiles reports that the kernel does not keep the number of open files.
func openFiles() (n int, ok bool) { return 0, false }

// residentMemory asks the runtime.
func residentMemory() uint64 { return uint64(memory.ReadRuntime().Held) }
