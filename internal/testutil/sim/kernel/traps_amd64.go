//go:build linux

package kernel

import "golang.org/x/sys/unix"

// System calls that not every architecture has.
const (
	sysEpollWait = unix.SYS_EPOLL_WAIT
	sysPoll      = unix.SYS_POLL
	sysFstatat   = unix.SYS_NEWFSTATAT
)
