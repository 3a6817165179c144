package proc

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
)

// Wakeups counts how often the threads of the processes have gone to sleep, and so how often they were woken.
func Wakeups(pids []int) (int64, error) {
	var sum int64
	for _, pid := range pids {
		threads, err := filepath.Glob(path(pid, "task/*/status"))
		if err != nil || len(threads) == 0 {
			return 0, fmt.Errorf("process %d has no threads", pid)
		}
		for _, file := range threads {
			status, err := os.ReadFile(file)
			if err != nil {
				continue // the thread has ended
			}
			var n int64
			_, count, _ := bytes.Cut(status, []byte("\nvoluntary_ctxt_switches:"))
			if _, err := fmt.Sscan(string(count), &n); err != nil {
				return 0, fmt.Errorf("%s: voluntary_ctxt_switches: %w", file, err)
			}
			sum += n
		}
	}
	return sum, nil
}
