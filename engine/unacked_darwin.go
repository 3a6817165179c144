package engine

import "golang.org/x/sys/unix"

// sysUnacked returns the number of written bytes that the peer has not acknowledged.
func sysUnacked(fd int) int {
	n, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NWRITE)
	return n
}
