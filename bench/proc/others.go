package proc

import (
	"time"
)

// OthersCPU is the CPU time of all visible processes but pid, its descendants and the kernel's threads, which work for
// anyone. A process that has ended counts with the parent that waited for it.
func OthersCPU(pid int) (time.Duration, error) {
	all, err := readAll()
	if err != nil {
		return 0, err
	}
	return othersCPU(all, pid), nil
}

func othersCPU(all map[int]Stat, pid int) (sum time.Duration) {
	for _, own := range treeOf(all, pid) {
		delete(all, own)
	}
	for _, s := range all {
		if !s.Kernel {
			sum += s.CPU + s.ChildrenCPU
		}
	}
	return sum
}
