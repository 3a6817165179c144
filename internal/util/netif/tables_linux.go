package netif

import (
	"encoding/binary"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// skipStatistics is RTEXT_FILTER_SKIP_STATS, which spares the kernel from adding up the counters of each interface.
const skipStatistics = 1 << 3

var linkFlags = map[uint32]net.Flags{
	unix.IFF_UP: net.FlagUp, unix.IFF_RUNNING: net.FlagRunning, unix.IFF_BROADCAST: net.FlagBroadcast,
	unix.IFF_LOOPBACK: net.FlagLoopback, unix.IFF_POINTOPOINT: net.FlagPointToPoint, unix.IFF_MULTICAST: net.FlagMulticast,
}

func links() ([]net.Interface, error) {
	request := make([]byte, unix.SizeofIfInfomsg)
	request = binary.NativeEndian.AppendUint16(request, unix.SizeofRtAttr+4)
	request = binary.NativeEndian.AppendUint16(request, unix.IFLA_EXT_MASK)
	request = binary.NativeEndian.AppendUint32(request, skipStatistics)
	return readTable(unix.RTM_GETLINK, request, parseLink)
}

// parseLink reads a struct ifinfomsg and its attributes.
func parseLink(entry []byte) net.Interface {
	link := net.Interface{Index: int(binary.NativeEndian.Uint32(entry[4:]))}
	for bit, flag := range linkFlags {
		if binary.NativeEndian.Uint32(entry[8:])&bit != 0 {
			link.Flags |= flag
		}
	}
	for kind, value := range attributes(entry[unix.SizeofIfInfomsg:]) {
		if kind == unix.IFLA_IFNAME {
			link.Name = unix.ByteSliceToString(value)
			break
		}
	}
	return link
}

type indexedAddress struct {
	Address
	index int
}

func addressesByIndex([]net.Interface) (map[int][]Address, error) {
	all, err := readTable(unix.RTM_GETADDR, make([]byte, unix.SizeofIfAddrmsg), parseAddress)
	byIndex := make(map[int][]Address)
	for _, a := range all {
		if a.IsValid() {
			byIndex[a.index] = append(byIndex[a.index], a.Address)
		}
	}
	return byIndex, err
}

// parseAddress reads a struct ifaddrmsg and its attributes. On a point-to-point link, IFA_ADDRESS is the other end.
func parseAddress(entry []byte) indexedAddress {
	family, bits, index := entry[0], int(entry[1]), int(binary.NativeEndian.Uint32(entry[4:]))
	if family != unix.AF_INET && family != unix.AF_INET6 {
		return indexedAddress{}
	}
	var addr, local netip.Addr
	var label string
	for kind, value := range attributes(entry[unix.SizeofIfAddrmsg:]) {
		switch kind {
		case unix.IFA_ADDRESS:
			addr, _ = netip.AddrFromSlice(value)
		case unix.IFA_LOCAL:
			local, _ = netip.AddrFromSlice(value)
		case unix.IFA_LABEL:
			label = unix.ByteSliceToString(value)
		}
	}
	if local.IsValid() {
		addr = local
	}
	return indexedAddress{Address{netip.PrefixFrom(addr, bits), label}, index}
}
