package proc

import (
	"bytes"
	"os"
	"path/filepath"
	"time"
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

// AwaitRest returns when the processes have been found asleep twice in a row, since a server also sleeps while it waits
// for its backend. It passes the time by calling sleep, and gives up after a fifth of a second.
func AwaitRest(pids []int, sleep func(time.Duration) error) error {
	const interval, patience = 200 * time.Microsecond, 200 * time.Millisecond
	end := time.Now().Add(patience)
	for asleep := 0; asleep < 2 && time.Now().Before(end); {
		if err := sleep(interval); err != nil {
			return err
		}
		asleep++
		if Running(pids) {
			asleep = 0
		}
	}
	return nil
}
