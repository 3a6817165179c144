package portowner

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/prometheus/procfs"
)

// tcpListen is the state of a listening socket in /proc/net/tcp.
const tcpListen = 10

// Of finds the process that stands in the way at addr, of the network "tcp" or "udp". It reports
// false when this user cannot see it. It looks at the open files of all processes, which may take a
// second.
func Of(network string, addr netip.AddrPort) (Process, bool) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return Process{}, false
	}
	sockets := inTheWay(fs, network, addr)
	if len(sockets) == 0 {
		return Process{}, false
	}
	all, _ := fs.AllProcs()
	for _, p := range all {
		files, _ := p.FileDescriptorTargets() // none of another user's
		if slices.ContainsFunc(files, func(f string) bool { return slices.Contains(sockets, f) }) {
			name, err := p.Comm()
			return Process{name, p.PID}, err == nil
		}
	}
	return Process{}, false
}

// inTheWay lists the sockets at addr, or at all addresses of its port, as links to them are called.
func inTheWay(fs procfs.FS, network string, addr netip.AddrPort) (list []string) {
	add := func(ip []byte, port, inode uint64) {
		a, _ := netip.AddrFromSlice(ip)
		a = a.Unmap()
		if port == uint64(addr.Port()) && (a == addr.Addr().Unmap() || a.IsUnspecified() || addr.Addr().IsUnspecified()) {
			list = append(list, fmt.Sprintf("socket:[%d]", inode))
		}
	}
	if network == "udp" {
		for _, table := range []func() (procfs.NetUDP, error){fs.NetUDP, fs.NetUDP6} {
			lines, _ := table()
			for _, l := range lines {
				add(l.LocalAddr, l.LocalPort, l.Inode)
			}
		}
		return list
	}
	//lint:ignore SA1019 netlink would be quicker, and one more library for a question that is asked once
	for _, table := range []func() (procfs.NetTCP, error){fs.NetTCP, fs.NetTCP6} {
		lines, _ := table()
		for _, l := range lines {
			if l.St == tcpListen {
				add(l.LocalAddr, l.LocalPort, l.Inode)
			}
		}
	}
	return list
}

// NamesCallers says whether Caller works here.
const NamesCallers = true

// Caller finds the user whose program on this machine has connected from there to here by TCP. It
// reports false when the kernel does not list the connection.
func Caller(there, here netip.AddrPort) (uid uint64, ok bool) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, false
	}
	is := func(a netip.AddrPort, ip []byte, port uint64) bool {
		b, _ := netip.AddrFromSlice(ip)
		return port == uint64(a.Port()) && b.Unmap() == a.Addr().Unmap()
	}
	//lint:ignore SA1019 netlink would be quicker, and one more library for a question that is asked once
	for _, table := range []func() (procfs.NetTCP, error){fs.NetTCP, fs.NetTCP6} {
		lines, _ := table()
		for _, l := range lines {
			if is(there, l.LocalAddr, l.LocalPort) && is(here, l.RemAddr, l.RemPort) {
				return l.UID, true
			}
		}
	}
	return 0, false
}
