package udp

import "golang.org/x/sys/unix"

// minBufferBytes holds the largest datagram with the kernel's overhead.
const minBufferBytes = 128 << 10

// GrowBuffers lets the socket fd send and receive datagrams of any size, and queue up to receiveBytes if the system allows.
// macOS and FreeBSD refuse a datagram larger than the send buffer, which has 9,216 bytes by default.
func GrowBuffers(fd, receiveBytes int) {
	if size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF); err == nil && size < minBufferBytes {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, minBufferBytes)
	}
	// Linux caps a size above its limit. FreeBSD refuses it and keeps the default, which is too small.
	for size := receiveBytes; size >= minBufferBytes; size /= 2 {
		if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, size) == nil {
			return
		}
	}
}
