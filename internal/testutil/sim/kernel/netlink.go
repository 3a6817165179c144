//go:build linux

package kernel

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

// A netlinkSocket lists the interfaces of a host, lo and eth0, and their addresses. Other tables are empty.
type netlinkSocket struct {
	socket
	response []byte
}

const loopbackIndex, ethernetIndex = 1, 2

func (*netlinkSocket) bind(address) unix.Errno { return 0 }

func (s *netlinkSocket) send(p []byte, _ address) (int, unix.Errno) {
	var request unix.NlMsghdr
	if _, err := binary.Decode(p, binary.NativeEndian, &request); err != nil {
		return 0, unix.EINVAL
	}
	add := func(kind uint16, body []byte) {
		header := unix.NlMsghdr{Len: uint32(unix.SizeofNlMsghdr + len(body)), Type: kind, Flags: unix.NLM_F_MULTI, Seq: request.Seq}
		s.response = append(appendStruct(s.response, header), body...)
	}
	switch request.Type {
	case unix.RTM_GETLINK:
		add(unix.RTM_NEWLINK, linkEntry(loopbackIndex, "lo", unix.IFF_LOOPBACK))
		add(unix.RTM_NEWLINK, linkEntry(ethernetIndex, "eth0", unix.IFF_BROADCAST))
	case unix.RTM_GETADDR:
		add(unix.RTM_NEWADDR, addressEntry(loopbackIndex, loopback))
		for _, a := range s.host.addrs {
			add(unix.RTM_NEWADDR, addressEntry(ethernetIndex, a))
		}
	}
	add(unix.NLMSG_DONE, make([]byte, 4))
	return len(p), 0
}

func (s *netlinkSocket) receive(p []byte, _ int) (int, address, unix.Errno) {
	if len(s.response) == 0 {
		return 0, address{}, unix.EAGAIN
	}
	n := copy(p, s.response)
	s.response = nil
	return n, address{}, 0
}

func linkEntry(index int32, name string, flags uint32) []byte {
	entry := appendStruct(nil, unix.IfInfomsg{Index: index, Flags: flags | unix.IFF_UP | unix.IFF_RUNNING})
	return appendAttribute(entry, unix.IFLA_IFNAME, append([]byte(name), 0))
}

func addressEntry(index uint32, a netip.Addr) []byte {
	entry := appendStruct(nil, unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: 8, Index: index})
	return appendAttribute(entry, unix.IFA_ADDRESS, a.AsSlice())
}

func appendAttribute(entry []byte, kind uint16, value []byte) []byte {
	entry = append(appendStruct(entry, unix.RtAttr{Len: uint16(unix.SizeofRtAttr + len(value)), Type: kind}), value...)
	return append(entry, make([]byte, -len(entry)&3)...)
}

func appendStruct(b []byte, fixedSize any) []byte {
	b, _ = binary.Append(b, binary.NativeEndian, fixedSize)
	return b
}
