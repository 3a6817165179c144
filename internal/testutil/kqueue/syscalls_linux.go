package kqueue

import "golang.org/x/sys/unix"

// sendSpace is net.inet.tcp.sendspace of macOS, in bytes.
const sendSpace = 128 << 10

// Socket is socket(2) with that send buffer, which accepted sockets inherit. Linux's own grows to megabytes on loopback.
func Socket(family, kind, protocol int) (int, error) {
	fd, err := unix.Socket(family, kind, protocol)
	if err == nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, sendSpace/2) // Linux doubles it
	}
	return fd, err
}

// Close is close(2), which deletes the filters of fd. epoll would keep them while a duplicate of fd is open.
func Close(fd int) error {
	pollers.RLock()
	for p := range pollers.open {
		_, _ = p.read.remove(fd), p.write.remove(fd) // most pollers do not have fd
	}
	pollers.RUnlock()
	return unix.Close(fd)
}

// sysctls are the defaults of macOS.
var sysctls = map[string]uint32{
	"kern.ipc.somaxconn":          128,
	"net.inet.ip.portrange.first": 49152,
	"net.inet.ip.portrange.last":  65535,
}

// SysctlUint32 reads a kernel setting.
func SysctlUint32(name string) (uint32, error) {
	if value, ok := sysctls[name]; ok {
		return value, nil
	}
	return 0, unix.ENOENT
}

// Unacked is the socket option SO_NWRITE, the content of the send buffer. A reset empties that buffer, while Linux goes
// on counting the bytes that were in it.
func Unacked(fd int) (int, error) {
	if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil && info.State == unix.BPF_TCP_CLOSE {
		return 0, nil
	}
	return unix.IoctlGetInt(fd, unix.SIOCOUTQ)
}
