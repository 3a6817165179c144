package udp

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A groupFilter is the kernel's struct group_filter without sources (RFC 3678 §5.2).
type groupFilter struct {
	index uint32
	_     [0]uintptr // aligns group
	group [128]byte  // a struct sockaddr_storage
	_     [2]uint32  // the mode and the number of sources
}

// mayBeMember is false if the kernel knows of no membership of this socket on the interface with that index. It takes one
// system call, whereas the groups of one interface are read from tables that list all interfaces.
func (s *Socket) mayBeMember(index int, group netip.Addr) bool {
	level, family, offset := unix.IPPROTO_IP, unix.AF_INET, unsafe.Offsetof(unix.RawSockaddrInet4{}.Addr)
	if group.Is6() {
		level, family, offset = unix.IPPROTO_IPV6, unix.AF_INET6, unsafe.Offsetof(unix.RawSockaddrInet6{}.Addr)
	}
	filter := groupFilter{index: uint32(index)}
	binary.NativeEndian.PutUint16(filter.group[:], uint16(family))
	copy(filter.group[offset:], group.AsSlice())
	size := uint32(unsafe.Sizeof(filter))
	var errno unix.Errno
	_ = s.raw.Control(func(fd uintptr) { // a closed socket fails at the next step
		_, _, errno = unix.Syscall6(unix.SYS_GETSOCKOPT, fd, uintptr(level), unix.MCAST_MSFILTER,
			uintptr(unsafe.Pointer(&filter)), uintptr(unsafe.Pointer(&size)), 0)
	})
	return errno != unix.EADDRNOTAVAIL
}
