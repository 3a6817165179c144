package engine

import (
	"errors"

	"golang.org/x/sys/unix"
)

// unsentPart is the part of Options.KernelBuffer that the kernel may hold unsent:
// enough to keep sending while the loop does something else.
const unsentPart = 8

// boundKernel keeps the kernel from holding much that is not read or not sent.
// Bytes that are sent and not yet acknowledged are not limited.
func boundKernel(fd int, o *Options) error {
	var receiveErr, unsentErr error
	if o.receive > 0 {
		receiveErr = setOption(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, o.receive/2)
	}
	if o.KernelBuffer > 0 {
		unsentErr = limitUnsent(fd, o.KernelBuffer/unsentPart)
	}
	return errors.Join(receiveErr, unsentErr)
}

// sendInBulk calls send, which offers n bytes that need no copy, while the socket may hold the whole of Options.KernelBuffer
// unsent. The poller still reports the socket only when it is nearly empty, so each wake-up moves many bytes.
func sendInBulk(fd, n int, o *Options, send func()) {
	usual := o.KernelBuffer / unsentPart
	isRaised := o.KernelBuffer > 0 && n > usual/2 && limitUnsent(fd, o.KernelBuffer) == nil // a writable socket takes half
	send()
	if isRaised {
		_ = limitUnsent(fd, usual) // it has just worked
	}
}

func limitUnsent(fd, bytes int) error {
	return setOption(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, max(bytes, 1))
}

// grantedReceive returns how large a receive buffer the kernel grants of n bytes
// asked for, 0 when it is not known. The kernel doubles the size it is given, to
// make room for its own data.
func grantedReceive(n int) int {
	fd, err := streamSocket(unix.AF_INET)
	if err != nil {
		return 0
	}
	defer sysClose(fd)
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, n/2) != nil {
		return 0
	}
	granted, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
	if err != nil {
		return 0
	}
	return granted
}
