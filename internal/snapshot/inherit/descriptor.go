//go:build unix

package inherit

import "golang.org/x/sys/unix"

// duplicate gives another descriptor of the same file, 0 when there can be none.
func duplicate(fd uintptr) int {
	n, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return 0
	}
	return n
}

func closeDescriptor(fd int) { _ = unix.Close(fd) }
