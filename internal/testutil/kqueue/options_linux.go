package kqueue

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// Extensions is the socket option SO_NP_EXTENSIONS of macOS.
const Extensions = 0x1083

// lateOptionsMark is the Linux option that stores the flag SONPX_SETOPTSHUT. It has no effect on a stream socket, and
// accepted sockets inherit it, as they inherit that flag.
const lateOptionsMark = unix.SO_BROADCAST

// maxBufferBytes is the largest socket buffer of FreeBSD by default: kern.ipc.maxsockbuf, less the share of its overhead.
const maxBufferBytes = (2 << 20) * 8 / 9

// SetsockoptInt is setsockopt(2). Like FreeBSD, it refuses a buffer size above the limit, which Linux would reduce.
func SetsockoptInt(fd, level, name, value int) error {
	isBufferSize := level == unix.SOL_SOCKET && (name == unix.SO_RCVBUF || name == unix.SO_SNDBUF)
	if isBufferSize && value > maxBufferBytes {
		return unix.ENOBUFS
	}
	return unix.SetsockoptInt(fd, level, name, value)
}

// SetsockoptString is setsockopt(2) with support for [Extensions], whose value is 32 bits of flags and a 32-bit mask.
func SetsockoptString(fd, level, name int, value string) error {
	if level != unix.SOL_SOCKET || name != Extensions {
		return unix.SetsockoptString(fd, level, name, value)
	}
	if len(value) < 8 {
		return unix.EINVAL
	}
	const setOptShut = 1
	flags, mask := binary.NativeEndian.Uint32([]byte(value)), binary.NativeEndian.Uint32([]byte(value[4:]))
	switch mask {
	case 0:
		return nil
	case setOptShut:
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, lateOptionsMark, int(flags&mask))
	}
	return unix.EINVAL
}

// SetsockoptLinger sets SO_LINGER. Like macOS, it refuses a socket whose directions are both shut down, unless
// [Extensions] has allowed that; see sosetoptlock in uipc_socket.c.
func SetsockoptLinger(fd, level, name int, linger *unix.Linger) error {
	if allowed, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, lateOptionsMark); allowed == 0 && isShutDown(fd) {
		return unix.EINVAL
	}
	return unix.SetsockoptLinger(fd, level, name, linger)
}

// isShutDown reports whether fd can neither send nor receive any more.
func isShutDown(fd int) bool {
	state := []unix.PollFd{{Fd: int32(fd)}}
	for {
		if _, err := unix.Poll(state, 0); err != unix.EINTR {
			return state[0].Revents&unix.POLLHUP != 0
		}
	}
}
