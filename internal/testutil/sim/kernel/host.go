//go:build linux

package kernel

import (
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// The range of ephemeral ports.
const firstPort, lastPort = 32768, 60999

// A Host is a machine. Its exported fields apply to the processes and sockets that are created later.
type Host struct {
	Name          string
	FileLimit     int               // descriptors of each process
	MaxBacklog    int               // net.core.somaxconn
	ReceiveBuffer int               // bytes of payload that a socket holds, unless SO_RCVBUF is set
	SendBuffer    int               // likewise, unless SO_SNDBUF is set
	Files         map[string]string // below /etc, /proc and /sys, where no real file is visible

	network   *Network
	addrs     []netip.Addr
	unplugged bool
	bound     map[boundPort][]*socket
	conns     map[flow]*tcpSocket
	listeners map[string]*unixSocket // by path
	nextPort  uint16
}

type boundPort struct {
	kind int // SOCK_STREAM or SOCK_DGRAM
	port uint16
}

// A flow identifies a TCP connection on its host.
type flow struct{ local, remote netip.AddrPort }

// NewHost adds a host with the given IPv4 addresses. It also has loopback addresses of its own.
func (n *Network) NewHost(name string, addrs ...netip.Addr) *Host {
	h := &Host{
		Name: name, FileLimit: 20000, MaxBacklog: 4096, ReceiveBuffer: 128 << 10, SendBuffer: 256 << 10, Files: make(map[string]string),
		network: n, addrs: addrs, nextPort: firstPort,
		bound: make(map[boundPort][]*socket), conns: make(map[flow]*tcpSocket), listeners: make(map[string]*unixSocket),
	}
	for _, a := range addrs {
		n.hosts[a] = h
	}
	return h
}

// Unplug makes the host vanish: all packets between it and other hosts are lost.
func (h *Host) Unplug() { h.unplugged = true }

// Plug undoes Unplug.
func (h *Host) Plug() { h.unplugged = false }

func (h *Host) owns(a netip.Addr) bool { return a.IsLoopback() || slices.Contains(h.addrs, a) }

// source returns the address from which h reaches a destination.
func (h *Host) source(to netip.Addr) (netip.Addr, unix.Errno) {
	switch {
	case to.IsLoopback() && to.Is4():
		return loopback, 0
	case h.owns(to):
		return to, 0
	case len(h.addrs) == 0 || to.Is6() || to.IsMulticast():
		return netip.Addr{}, unix.ENETUNREACH
	}
	return h.addrs[0], 0
}

// bind gives s an address, with an ephemeral port if the port is 0.
func (h *Host) bind(s *socket, at netip.AddrPort) unix.Errno {
	if !at.Addr().IsUnspecified() && !h.owns(at.Addr()) {
		return unix.EADDRNOTAVAIL
	}
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), h.freePort(s.kind))
	}
	if at.Port() == 0 || h.conflicts(s, at) {
		return unix.EADDRINUSE
	}
	s.local = at
	key := boundPort{s.kind, at.Port()}
	h.bound[key] = append(h.bound[key], s)
	return 0
}

// freePort returns 0 if all ephemeral ports are in use.
func (h *Host) freePort(kind int) uint16 {
	for range lastPort - firstPort + 1 {
		port := h.nextPort
		if h.nextPort++; h.nextPort > lastPort {
			h.nextPort = firstPort
		}
		if len(h.bound[boundPort{kind, port}]) == 0 {
			return port
		}
	}
	return 0
}

func (h *Host) conflicts(s *socket, at netip.AddrPort) bool {
	return slices.ContainsFunc(h.bound[boundPort{s.kind, at.Port()}], func(o *socket) bool {
		overlaps := o.covers(o.local.Addr(), at.Addr()) || s.covers(at.Addr(), o.local.Addr())
		shared := s.reusePort && o.reusePort || s.reuseAddr && o.reuseAddr && !o.listening
		return o != s && overlaps && !shared
	})
}

func (h *Host) unbind(s *socket) {
	key := boundPort{s.kind, s.local.Port()}
	if h.bound[key] = slices.DeleteFunc(h.bound[key], func(o *socket) bool { return o == s }); len(h.bound[key]) == 0 {
		delete(h.bound, key)
	}
}

// receiver returns the listening or datagram socket that gets a packet, or nil. Sockets that share a port take turns by the sender's port.
func (h *Host) receiver(kind int, from, to netip.AddrPort) *socket {
	var exact, wildcard []*socket
	for _, s := range h.bound[boundPort{kind, to.Port()}] {
		switch {
		case kind == unix.SOCK_STREAM && !s.listening, s.remote.IsValid() && s.remote != from:
		case s.local.Addr() == to.Addr():
			exact = append(exact, s)
		case s.covers(s.local.Addr(), to.Addr()):
			wildcard = append(wildcard, s)
		}
	}
	for _, group := range [][]*socket{exact, wildcard} {
		if len(group) > 0 {
			return group[int(from.Port())%len(group)]
		}
	}
	return nil
}
