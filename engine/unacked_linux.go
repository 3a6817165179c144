package engine

import "golang.org/x/sys/unix"

// sysUnacked returns the number of written bytes that the peer has not acknowledged. For a pipe it is the memory of
// what the other end has not read.
func sysUnacked(fd int) int {
	n, _ := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
	return n
}

// sysUnsent returns the number of those bytes that have not even been sent.
func sysUnsent(fd int) int {
	n, err := unix.IoctlGetInt(fd, unix.SIOCOUTQNSD)
	if err != nil { // a pipe
		return sysUnacked(fd)
	}
	return n
}
