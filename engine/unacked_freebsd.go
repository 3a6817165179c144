package engine

import "golang.org/x/sys/unix"

// fionwrite is FIONWRITE of sys/filio.h, _IOR('f', 119, int), which package unix lacks.
const fionwrite = 0x40046677

// sysUnacked returns the number of written bytes that the peer has not acknowledged.
func sysUnacked(fd int) int {
	n, _ := unix.IoctlGetInt(fd, fionwrite)
	return n
}
