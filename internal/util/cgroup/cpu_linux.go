package cgroup

import (
	"fmt"
	"math"
	"path/filepath"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A CPU reads the CPU controller of this process's cgroups. It is safe for any goroutine.
type CPU struct {
	dirs []string
	v2   bool
}

// FindCPU finds the controller; proc is the mount point of procfs. Groups that cannot be found count as unlimited.
func FindCPU(proc string) CPU {
	dirs, v2, _ := Directories(proc, "cpu")
	return CPU{dirs, v2}
}

// Quota reads the tightest quota of the groups in cores, such as 0.5, or +Inf without one.
func (c CPU) Quota() float64 {
	cores := math.Inf(1)
	for _, dir := range c.dirs {
		var quota, period float64 // in µs; no quota is "max" in version 2, and -1 in version 1
		if c.v2 {
			scan(dir, "cpu.max", &quota, &period)
		} else {
			scan(dir, "cpu.cfs_quota_us", &quota)
			scan(dir, "cpu.cfs_period_us", &period)
		}
		if quota > 0 && period > 0 {
			cores = min(cores, quota/period)
		}
	}
	return cores
}

// scan parses the numbers at the start of a file. Numbers that the file lacks are left unchanged.
func scan(dir, name string, numbers ...any) {
	if text, err := fileutil.ReadPseudo(filepath.Join(dir, name), make([]byte, 64)); err == nil {
		_, _ = fmt.Sscan(string(text), numbers...)
	}
}
