package udp

import "golang.org/x/sys/unix"

// minBufferBytes is the smallest socket buffer that fits the largest datagram plus the kernel's overhead.
const minBufferBytes = 128 << 10

// GrowBuffers enlarges the buffers of the socket fd, so that it can send and receive datagrams of any size, and queue
// up to receiveBytes if the system allows. macOS and FreeBSD refuse a datagram larger than the send buffer, which has
// 9,216 bytes by default.
func GrowBuffers(fd, receiveBytes int) {
	if size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF); err == nil && size < minBufferBytes {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, minBufferBytes)
	}
	// Linux caps a size above its limit. FreeBSD rejects it and keeps the small default, so retry with smaller sizes.
	for size := receiveBytes; size >= minBufferBytes; size /= 2 {
		if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, size) == nil {
			return
		}
	}
}
