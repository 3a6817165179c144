package proc

import (
	"bytes"
	"os"
	"path/filepath"
)

// Running reports whether a thread of the processes runs, or waits for a processor.
func Running(pids []int) bool {
	for _, pid := range pids {
		threads, _ := filepath.Glob(path(pid, "task/*/stat")) // the pattern is valid
		for _, file := range threads {
			stat, _ := os.ReadFile(file) // a thread that has ended does not run
			if bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" R")) {
				return true
			}
		}
	}
	return false
}
