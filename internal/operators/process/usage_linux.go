package process

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"github.com/kzfast/kzfast/internal/util/cgroup"
	"github.com/kzfast/kzfast/internal/util/pseudofile"
)

const filesDirectory = "/proc/self/fd"

// openFiles reads the size of the directory, which is the number of open files since Linux 6.2, and 0 before.
func openFiles() (n int, ok bool) {
	info, err := os.Stat(filesDirectory)
	if err != nil {
		return 0, false
	}
	return int(info.Size()), info.Size() > 0
}

// residentMemory returns the resident set size in bytes.
func residentMemory() uint64 {
	var total, resident uint64 // The kernel reports both in pages.
	text, _ := pseudofile.Read("/proc/self/statm", make([]byte, 128))
	_, _ = fmt.Sscan(string(text), &total, &resident)
	return resident * uint64(os.Getpagesize())
}

var cpuController = sync.OnceValue(func() cgroup.CPU { return cgroup.FindCPU("/proc") })

// usableCores is the number of cores that the process may keep busy. GOMAXPROCS follows a quota too, but rounds it up to 2 or more.
func usableCores() float64 {
	return min(float64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0))), cpuController().Quota())
}
