package udp

import (
	"encoding/binary"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// None of these calls blocks, so they are raw, like those of the engine. A call that Go's scheduler knows of would wake
// its monitor thread, which costs more than a datagram does.

// Read reads one datagram from the connected socket fd, or fails with EAGAIN. p must not be empty.
func Read(fd int, p []byte) (int, error) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// Write sends p as one datagram on the connected socket fd, without blocking.
func Write(fd int, p []byte) error {
	_, _, errno := syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_DONTWAIT, 0, 0)
	return errorOf(errno)
}

// receiveMessage reads one datagram into p and its control messages into control, or fails with EAGAIN.
func receiveMessage(fd int, p, control []byte) (n, controlLen int, from netip.AddrPort, err error) {
	var name rawAddress
	data := iovecOf(p)
	m := unix.Msghdr{Name: name.pointer(), Namelen: unix.SizeofSockaddrInet6, Iov: &data, Iovlen: 1, Control: &control[0]}
	m.SetControllen(len(control))
	size, _, errno := syscall.RawSyscall(unix.SYS_RECVMSG, uintptr(fd), uintptr(unsafe.Pointer(&m)), unix.MSG_DONTWAIT)
	if errno != 0 {
		return 0, 0, from, errno
	}
	return int(size), int(m.Controllen), name.addrPort(), nil
}

// sendMessage sends p as one datagram, without blocking. control may be empty.
func sendMessage(fd int, p, control []byte, to netip.AddrPort) error {
	var name rawAddress
	data := iovecOf(p)
	m := unix.Msghdr{Name: name.pointer(), Namelen: name.set(to), Iov: &data, Iovlen: 1, Control: unsafe.SliceData(control)}
	m.SetControllen(len(control))
	_, _, errno := syscall.RawSyscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&m)), unix.MSG_DONTWAIT)
	return errorOf(errno)
}

func iovecOf(p []byte) (v unix.Iovec) {
	v.Base = unsafe.SliceData(p)
	v.SetLen(len(p))
	return v
}

func errorOf(errno syscall.Errno) error {
	if errno == 0 {
		return nil
	}
	return errno
}

// A rawAddress is a socket address of either IP version. Both have the family and the port in the same place.
type rawAddress unix.RawSockaddrInet6

func (a *rawAddress) pointer() *byte { return (*byte)(unsafe.Pointer(a)) }
func (a *rawAddress) port() []byte   { return (*[2]byte)(unsafe.Pointer(&a.Port))[:] }
func (a *rawAddress) ipv4() *[4]byte { return &(*unix.RawSockaddrInet4)(unsafe.Pointer(a)).Addr }

// set stores to in a, and returns its size in bytes.
func (a *rawAddress) set(to netip.AddrPort) uint32 {
	binary.BigEndian.PutUint16(a.port(), to.Port())
	ip := to.Addr()
	if ip.Is4() {
		a.Family, *a.ipv4() = unix.AF_INET, ip.As4()
		return unix.SizeofSockaddrInet4
	}
	a.Family, a.Addr, a.Scope_id = unix.AF_INET6, ip.As16(), zoneIndex(ip)
	return unix.SizeofSockaddrInet6
}

func (a *rawAddress) addrPort() netip.AddrPort {
	port := binary.BigEndian.Uint16(a.port())
	if a.Family == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4(*a.ipv4()), port)
	}
	return netip.AddrPortFrom(addrInZone(a.Addr, a.Scope_id), port)
}
