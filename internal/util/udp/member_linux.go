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
	_     [0]uintptr // Aligns group as in the C struct.
	group [128]byte  // group is a struct sockaddr_storage.
	_     [2]uint32  // The filter mode and the number of sources.
}

// mayBeMember reports false if the kernel says that the socket has not joined group on the interface with the given
// index. It takes one system call, whereas listing an interface's groups reads tables that cover all interfaces.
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
	_ = s.raw.Control(func(fd uintptr) {
		// Control fails only for a closed socket, which the caller's next call detects.
		_, _, errno = unix.Syscall6(unix.SYS_GETSOCKOPT, fd, uintptr(level), unix.MCAST_MSFILTER,
			uintptr(unsafe.Pointer(&filter)), uintptr(unsafe.Pointer(&size)), 0)
	})
	return errno != unix.EADDRNOTAVAIL
}
