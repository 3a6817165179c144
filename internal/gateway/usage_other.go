//go:build !linux

package gateway

import (
	"os"
	"runtime/metrics"
)

// memoryAndFiles asks the runtime for the memory.
func memoryAndFiles() (memory uint64, files int) {
	if list, err := os.ReadDir("/dev/fd"); err == nil {
		files = len(list)
	}
	held := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(held)
	return held[0].Value.Uint64() - held[1].Value.Uint64(), files
}
