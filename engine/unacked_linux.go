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

// sysAcked returns the number of bytes that the peer has acknowledged since the connection began.
func sysAcked(fd int) uint64 {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return info.Bytes_acked
}
