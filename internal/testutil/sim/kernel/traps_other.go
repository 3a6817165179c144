//go:build linux && !amd64

package kernel

// System calls that not every architecture has, as arm64 numbers them. The simulation does not run on 32 bits.
const (
	sysEpollWait = 1 << 20 // none
	sysPoll      = 1<<20 + 1
	sysFstatat   = 79
)
