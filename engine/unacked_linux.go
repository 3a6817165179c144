package engine

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// sysUnacked returns the number of written bytes that the peer has not acknowledged. For a pipe it is the memory of
// what the other end has not read.
func sysUnacked(fd int) int {
	n, _ := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
	return n
}

// sysUnsent returns the number of those bytes that have not even been sent.
func sysUnsent(fd int) int {
	var n int32
	if _, _, e := unix.RawSyscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCOUTQNSD, uintptr(unsafe.Pointer(&n))); e != 0 { // a pipe
		return sysUnacked(fd)
	}
	return int(n)
}
