package process

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"github.com/kzfast/kzfast/internal/util/cgroup"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

const filesDirectory = "/proc/self/fd"

// openFiles returns the number of open files, which Linux 6.2 and later report as the size of /proc/self/fd. ok is
// false on older kernels.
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
	text, _ := fileutil.ReadPseudo("/proc/self/statm", make([]byte, 128))
	_, _ = fmt.Sscan(string(text), &total, &resident)
	return resident * uint64(os.Getpagesize())
}

var cpuController = sync.OnceValue(func() cgroup.CPU { return cgroup.FindCPU("/proc") })

// usableCores is the number of cores that the process may keep busy. GOMAXPROCS follows a quota too, but rounds it up
// to 2 or more.
func usableCores() float64 {
	return min(float64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0))), cpuController().Quota())
}
