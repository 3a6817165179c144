package proc

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// cpuTime reads the CPU-time clock of a process, as clock_getcpuclockid(3) names it. It counts
// nanoseconds; the 10 ms steps of /proc/PID/stat are several percent of a short round.
func cpuTime(pid int) (time.Duration, error) {
	const schedulerClock = 2
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t); err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// AdoptOrphans makes this process the parent of its orphaned descendants, such as the workers of a killed server,
// so that [OthersCPU] does not count them.
func AdoptOrphans() error { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }
