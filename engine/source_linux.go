package engine

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// useAllPorts has connect search the ephemeral ports in one pass. Without a range of the socket's own, Linux scans all
// even ports before it tries an odd one, which takes milliseconds once the even ones are in use. Bounds outside the
// system's range are ignored, so that range still applies. Kernels before 6.3 refuse the option.
func useAllPorts(fd int) {
	const lowest, highest = 1, 65535
	bounds := uint32(highest<<16 | lowest)
	_ = setOption(fd, unix.IPPROTO_IP, unix.IP_LOCAL_PORT_RANGE, int(int32(bounds)))
}

// deferPortChoice leaves the choice of a port to connect, which can use one port for many destinations.
func deferPortChoice(fd int) {
	_ = setOption(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
}

// EphemeralPorts reads the system's current range.
func EphemeralPorts() PortRange {
	r := PortRange{Setting: "net.ipv4.ip_local_port_range"}
	var low, high int
	text, _ := fileutil.ReadPseudo("/proc/sys/net/ipv4/ip_local_port_range", make([]byte, 32))
	if _, err := fmt.Sscan(string(text), &low, &high); err != nil {
		return r
	}
	r.Size = high - low + 1
	r.Fast = r.Size
	var system unix.Utsname
	if unix.Uname(&system) == nil && scansEvenPortsFirst(unix.ByteSliceToString(system.Release[:])) {
		r.Fast /= 2
	}
	return r
}

// scansEvenPortsFirst reports whether that release of Linux does so in spite of [useAllPorts].
func scansEvenPortsFirst(release string) bool {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	return err == nil && (major < 6 || major == 6 && minor < 8)
}
