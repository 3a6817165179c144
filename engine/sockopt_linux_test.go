package engine

import "golang.org/x/sys/unix"

// wantStallTimeout is what a keepalive time of 40 s results in, in ms.
const wantStallTimeout = 100_000

func stallTimeoutOf(fd int) (int, error) {
	return unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
}
