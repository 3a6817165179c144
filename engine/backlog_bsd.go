//go:build darwin || dragonfly || freebsd || openbsd

package engine

import (
	"math"

	"golang.org/x/sys/unix"
)

// somaxconn returns the kernel's bound on listen queues.
func somaxconn() int {
	for _, name := range []string{"kern.ipc.somaxconn", "kern.ipc.soacceptqueue"} {
		if n, err := unix.SysctlUint32(name); err == nil && n > 0 {
			return int(min(n, math.MaxInt16))
		}
	}
	return unix.SOMAXCONN
}

// sysQueued is 0, for unknown.
func sysQueued(int) int { return 0 }
