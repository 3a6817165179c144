//go:build linux

package availability

import (
	"os"
	"runtime/debug"
	"strconv"
	"syscall"
	"testing"
)

// Prioritize favors this process until the test ends, where the system allows it. It plays all clients, backends and name
// servers, and with the CPU share of one process among dozens it would measure its own delays. The members get half of
// the advantage. The test must not be parallel.
func Prioritize(t *testing.T) {
	inverted, _ := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
	nice, percent := 20-inverted, debug.SetGCPercent(800)
	setNice(nice - 10)
	t.Cleanup(func() {
		setNice(nice)
		debug.SetGCPercent(percent)
	})
}

// setNice changes each thread, because Linux has no priority for a whole process.
func setNice(nice int) {
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		syscall.Setpriority(syscall.PRIO_PROCESS, id, nice)
	}
}
