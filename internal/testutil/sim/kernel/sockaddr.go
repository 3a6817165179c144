//go:build linux

package kernel

import (
	"encoding/binary"
	"net/netip"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// An address is a socket address of any family. An IPv4 address is never mapped to IPv6.
type address struct {
	netip.AddrPort
	path string // of a Unix socket; an abstract name begins with a zero byte
}

// parseAddress decodes a struct sockaddr, which may be empty.
func parseAddress(raw []byte) (a address) {
	if len(raw) < 2 {
		return a
	}
	switch binary.NativeEndian.Uint16(raw) {
	case unix.AF_INET:
		a.AddrPort = netip.AddrPortFrom(netip.AddrFrom4([4]byte(raw[4:])), binary.BigEndian.Uint16(raw[2:]))
	case unix.AF_INET6:
		a.AddrPort = netip.AddrPortFrom(netip.AddrFrom16([16]byte(raw[8:])).Unmap(), binary.BigEndian.Uint16(raw[2:]))
	case unix.AF_UNIX:
		a.path = strings.TrimRight(string(raw[2:]), "\x00")
	}
	return a
}

// store encodes a for a socket of the given family, into a buffer that may be nil. size has the buffer's length, and gets the address's.
func (a address) store(family int, buffer unsafe.Pointer, size *uint32) {
	if buffer == nil {
		return
	}
	var space [unix.SizeofSockaddrAny]byte
	raw := binary.NativeEndian.AppendUint16(space[:0], uint16(family))
	switch family {
	case unix.AF_INET:
		raw = append(binary.BigEndian.AppendUint16(raw, a.Port()), a.Addr().AsSlice()...)[:unix.SizeofSockaddrInet4]
	case unix.AF_INET6:
		ip := a.Addr().As16()
		raw = append(binary.BigEndian.AppendUint16(raw, a.Port())[:8], ip[:]...)[:unix.SizeofSockaddrInet6]
	case unix.AF_UNIX:
		raw = append(raw, a.path...)
	case unix.AF_NETLINK:
		raw = raw[:unix.SizeofSockaddrNetlink]
	}
	copy(unsafe.Slice((*byte)(buffer), *size), raw)
	*size = uint32(len(raw))
}
