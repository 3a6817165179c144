package engine

import (
	"errors"
	"math/bits"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

const hasZeroCopy = true

// sysSendMore is sysSend for bytes that the kernel holds back for the next send, or for 200 ms.
func sysSendMore(fd int, p []byte) (int, syscall.Errno) {
	return result(syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_NOSIGNAL|unix.MSG_MORE, 0, 0))
}

// sysSendFile tells the scheduler of the call only for a file on disk, so that the rest of the process goes on if a
// page has been evicted after all. That is costly: the call lasts long enough for the runtime to hand the processor to
// another thread.
func sysSendFile(socket, file int, offset int64, n int) (int, syscall.Errno) {
	if bits.UintSize == 64 && fileutil.MemFileContent(file) != nil { // elsewhere, SYS_SENDFILE takes a 32-bit offset
		sent, errno := result(syscall.RawSyscall6(unix.SYS_SENDFILE, uintptr(socket), uintptr(file), uintptr(unsafe.Pointer(&offset)), uintptr(n), 0, 0))
		if errno != syscall.EINTR {
			return sent, errno
		}
	}
	for {
		sent, err := syscall.Sendfile(socket, file, &offset, n)
		var errno syscall.Errno
		if !errors.As(err, &errno) {
			return sent, 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}

// sysVmsplice puts references to the pages of p into a pipe, and returns the number of bytes, or 0 for an error.
func sysVmsplice(pipe int, p []byte) int {
	vector := unix.Iovec{Base: &p[0]}
	vector.SetLen(len(p))
	n, _ := result(syscall.RawSyscall6(unix.SYS_VMSPLICE, uintptr(pipe), uintptr(unsafe.Pointer(&vector)), 1, unix.SPLICE_F_NONBLOCK, 0, 0))
	return n
}

// sysSplice moves up to n bytes between a socket and a pipe.
func sysSplice(from, to, n int) (int, syscall.Errno) {
	for {
		moved, errno := result(syscall.RawSyscall6(unix.SYS_SPLICE, uintptr(from), 0, uintptr(to), 0, uintptr(n), unix.SPLICE_F_NONBLOCK))
		if errno != syscall.EINTR {
			return moved, errno
		}
	}
}

// sysSplicePipe opens a pipe for sysSplice that holds so many bytes. It fails if the user's pipes are over the kernel's
// quota, or if a seccomp filter refuses splice.
func sysSplicePipe(capacity int) (r, w int, ok bool) {
	var ends [2]int
	if unix.Pipe2(ends[:], unix.O_NONBLOCK|unix.O_CLOEXEC) != nil {
		return 0, 0, false
	}
	r, w = ends[0], ends[1]
	err := sysResizePipe(r, capacity)
	if _, errno := sysSplice(r, w, 0); err != nil || errno != 0 {
		sysClose(r)
		sysClose(w)
		return 0, 0, false
	}
	return r, w, true
}

// sysResizePipe sets the capacity of a pipe in bytes.
func sysResizePipe(fd, capacity int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, capacity)
	return err
}

// sysPeerWindow returns the receive window that the peer of a socket has announced, in bytes. It is 0 for a Unix socket,
// and before Linux 5.4.
func sysPeerWindow(fd int) int {
	var info unix.TCPInfo
	sysTCPInfo(fd, &info)
	return int(info.Snd_wnd)
}

// sysSendRoom asks a socket how much it would take now.
func sysSendRoom(fd int) (sendRoom, syscall.Errno) {
	poll := unix.PollFd{Fd: int32(fd), Events: unix.POLLOUT | unix.POLLRDHUP}
	var noWait unix.Timespec
	_, _, errno := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
	if errno != 0 || poll.Revents&unix.POLLOUT == 0 {
		return sendRoom{}, errno
	}
	size, used, errno := sysSendBuffer(fd)
	return sendRoom{writable: true, bytes: size - used, queued: used, sawFIN: poll.Revents&unix.POLLRDHUP != 0}, errno
}

// sysHasSendRoom reports whether a socket would take n bytes now. One that holds no more than the head of a response is
// writable, and need not be polled.
func sysHasSendRoom(fd, n int) bool {
	const headBytes = 4 << 10 // with the kernel's overhead
	if size, used, _ := sysSendBuffer(fd); used <= headBytes {
		return n <= size-used
	}
	room, _ := sysSendRoom(fd)
	return n <= room.bytes
}

// sysSendBuffer returns the size of a socket's send buffer, and how much of it is in use. Both are 0 after an error.
func sysSendBuffer(fd int) (size, used int, errno syscall.Errno) {
	var info [unix.SK_MEMINFO_VARS]uint32
	length := uint32(unsafe.Sizeof(info))
	_, _, errno = syscall.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&length)), 0)
	queued := max(info[unix.SK_MEMINFO_WMEM_QUEUED], info[unix.SK_MEMINFO_WMEM_ALLOC]) // of a TCP socket, and of a Unix socket
	return int(info[unix.SK_MEMINFO_SNDBUF]), int(queued), errno
}

// result converts what a raw system call returns.
func result(n, _ uintptr, errno syscall.Errno) (int, syscall.Errno) {
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}
