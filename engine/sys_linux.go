package engine

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The sockets of a loop never block, so raw system calls are used: Go's scheduler
// need not be told of them, which costs more than entering the kernel. EINTR cannot
// come from a call that does not sleep, and is retried all the same.

// sysRecv reads from a socket; 0 and no error is the peer's FIN.
func sysRecv(fd int, p []byte) (int, syscall.Errno) {
	for {
		n, _, e := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), 0, 0, 0)
		if e == 0 {
			return int(n), 0
		}
		if e != syscall.EINTR {
			return 0, e
		}
	}
}

// sysSend writes to a socket without raising SIGPIPE.
func sysSend(fd int, p []byte) (int, syscall.Errno) {
	for {
		n, _, e := syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_NOSIGNAL, 0, 0)
		if e == 0 {
			return int(n), 0
		}
		if e != syscall.EINTR {
			return 0, e
		}
	}
}

// sysAccept takes one connection, non-blocking and close-on-exec. An address with a zone is left to sysPeer.
func sysAccept(fd int) (conn int, peer netip.AddrPort, errno syscall.Errno) {
	var six unix.RawSockaddrInet6
	size := uint32(unsafe.Sizeof(six))
	n, _, e := syscall.RawSyscall6(unix.SYS_ACCEPT4, uintptr(fd), uintptr(unsafe.Pointer(&six)), uintptr(unsafe.Pointer(&size)),
		unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
	if e != 0 {
		return -1, peer, e
	}
	if six.Scope_id == 0 {
		peer = rawAddrPort(&six)
	}
	return int(n), peer, 0
}

// sysConnect starts to connect a non-blocking socket.
func sysConnect(fd int, to netip.AddrPort) error {
	ip := to.Addr().Unmap()
	if ip.Zone() != "" { // The interface has to be looked up.
		return unix.Connect(fd, socketAddress(to))
	}
	var six unix.RawSockaddrInet6
	size := unix.SizeofSockaddrInet6
	if ip.Is4() {
		four := (*unix.RawSockaddrInet4)(unsafe.Pointer(&six))
		four.Family, four.Addr = unix.AF_INET, ip.As4()
		size = unix.SizeofSockaddrInet4
	} else {
		six.Family, six.Addr = unix.AF_INET6, ip.As16()
	}
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&six.Port))[:], to.Port())
	if _, _, e := syscall.RawSyscall(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&six)), uintptr(size)); e != 0 {
		return e
	}
	return nil
}

// sysPeer is the address of the peer. [unix.Getpeername] asks the kernel twice and
// allocates, which counts when an operator wants to see all clients.
func sysPeer(fd int) netip.AddrPort { return rawSocketName(fd, unix.SYS_GETPEERNAME, unix.Getpeername) }

// sysLocal is the address of our end. [unix.Getsockname] makes a second call, which wakes Go's monitor thread.
func sysLocal(fd int) netip.AddrPort {
	return rawSocketName(fd, unix.SYS_GETSOCKNAME, unix.Getsockname)
}

// rawSocketName is [socketName] by the raw system call trap. It leaves only an address with a zone to get.
func rawSocketName(fd int, trap uintptr, get func(int) (unix.Sockaddr, error)) netip.AddrPort {
	var six unix.RawSockaddrInet6 // as long as any IP address; the kernel truncates a longer one
	size := uint32(unsafe.Sizeof(six))
	if _, _, e := syscall.RawSyscall(trap, uintptr(fd), uintptr(unsafe.Pointer(&six)), uintptr(unsafe.Pointer(&size))); e != 0 {
		return netip.AddrPort{}
	}
	if six.Family == unix.AF_INET6 && six.Scope_id != 0 {
		return socketName(fd, get)
	}
	return rawAddrPort(&six)
}

// sysFormerPeer is the address, without a zone, of a peer that has reset the connection. getpeername fails
// from then on, although what the peer has sent can still be read.
func sysFormerPeer(fd int) netip.AddrPort {
	var six unix.RawSockaddrInet6
	for _, size := range [...]uint32{unix.SizeofSockaddrInet6, unix.SizeofSockaddrInet4} { // SO_PEERNAME refuses a longer buffer
		if _, _, e := syscall.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_PEERNAME,
			uintptr(unsafe.Pointer(&six)), uintptr(unsafe.Pointer(&size)), 0); e == 0 {
			return rawAddrPort(&six)
		}
	}
	return netip.AddrPort{}
}

// rawAddrPort converts a socket address of either IP version, and is zero for other families.
func rawAddrPort(six *unix.RawSockaddrInet6) netip.AddrPort {
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&six.Port))[:])
	switch six.Family {
	case unix.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4((*unix.RawSockaddrInet4)(unsafe.Pointer(six)).Addr), port)
	case unix.AF_INET6:
		return netip.AddrPortFrom(netip.AddrFrom16(six.Addr).Unmap(), port)
	}
	return netip.AddrPort{}
}

func sysClose(fd int) {
	syscall.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0)
}

// sysShutdown sends our FIN.
func sysShutdown(fd int) {
	syscall.RawSyscall(unix.SYS_SHUTDOWN, uintptr(fd), unix.SHUT_WR, 0)
}

// An iovecs is a loop's scratch for gathered writes.
type iovecs struct {
	msg unix.Msghdr
	vec [maxIov]unix.Iovec
}

func (v *iovecs) set(i int, p []byte) {
	v.vec[i].Base = &p[0]
	v.vec[i].SetLen(len(p))
}

func (v *iovecs) send(fd, k int) (int, syscall.Errno) {
	v.msg.Iov = &v.vec[0]
	v.msg.SetIovlen(k)
	for {
		n, _, e := syscall.RawSyscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&v.msg)), unix.MSG_NOSIGNAL)
		if e == syscall.EINTR {
			continue
		}
		clear(v.vec[:k])
		if e != 0 {
			return 0, e
		}
		return int(n), 0
	}
}

// setOption sets a socket option of type int.
func setOption(fd, level, name, value int) error {
	v := int32(value)
	if _, _, e := syscall.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(fd), uintptr(level), uintptr(name), uintptr(unsafe.Pointer(&v)), unsafe.Sizeof(v), 0); e != 0 {
		return os.NewSyscallError("setsockopt", e)
	}
	return nil
}

// sysTCPInfo fills info, and reports whether fd is a TCP socket.
func sysTCPInfo(fd int, info *unix.TCPInfo) bool {
	size := uint32(unsafe.Sizeof(*info))
	_, _, e := syscall.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.IPPROTO_TCP, unix.TCP_INFO, uintptr(unsafe.Pointer(info)), uintptr(unsafe.Pointer(&size)), 0)
	return e == 0
}

// unanswered reports whether the peer owes an answer to a probe.
func unanswered(fd int) bool {
	var info unix.TCPInfo
	return sysTCPInfo(fd, &info) && info.Probes > 0
}

// sysKeepAlive turns keepalive probes on. The times are in seconds.
func sysKeepAlive(fd, idle, interval, probes int) error {
	if err := setOption(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1); err != nil {
		return err
	}
	return cmp.Or(setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, idle), setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, interval),
		setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, probes))
}

// setStallTimeout sets TCP_USER_TIMEOUT in milliseconds, 0 being the kernel's own way.
func setStallTimeout(fd, ms int) error {
	return setOption(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, ms)
}
