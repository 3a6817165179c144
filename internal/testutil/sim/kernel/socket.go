//go:build linux

package kernel

import (
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// A socketFile is a socket of any kind.
type socketFile interface {
	file
	common() *socket
	bind(at address) unix.Errno
	connect(to address) unix.Errno
	listen(backlog int) unix.Errno
	accept() (socketFile, unix.Errno)
	shutdown(read, write bool) unix.Errno
	receive(p []byte, flags int) (n int, from address, errno unix.Errno) // n exceeds len(p) if a datagram was truncated
	send(p []byte, to address) (int, unix.Errno)
	queues() (unread, unacknowledged, unsent int)
}

// A socket is what all kinds of socket have. Its methods refuse what a kind does not implement.
type socket struct {
	fileState
	options
	self          socketFile
	host          *Host
	family, kind  int
	local, remote netip.AddrPort
	path          string // of a Unix socket
	peerPath      string
	listening     bool
	connected     bool       // getpeername succeeds
	err           unix.Errno // SO_ERROR
}

// A Socket describes an open socket.
type Socket struct {
	Network       string // tcp, udp, unix or netlink
	Local, Remote netip.AddrPort
	Listening     bool
	Abandoned     bool // a TCP connection whose other end no process has open
}

func (s Socket) String() string {
	switch {
	case s.Remote.IsValid():
		return fmt.Sprintf("%s %v to %v", s.Network, s.Local, s.Remote)
	case s.Local.IsValid():
		return fmt.Sprintf("%s %v", s.Network, s.Local)
	}
	return s.Network
}

func (p *Process) socket(family, kindAndFlags int) (int, unix.Errno) {
	kind := kindAndFlags &^ (unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC)
	isIP := family == unix.AF_INET || family == unix.AF_INET6
	var s socketFile
	switch {
	case isIP && kind == unix.SOCK_STREAM:
		s = newTCPSocket(p.Host, family)
	case isIP && kind == unix.SOCK_DGRAM:
		s = initSocket(new(udpSocket), p.Host, family, kind)
	case family == unix.AF_UNIX && kind == unix.SOCK_STREAM:
		s = initSocket(new(unixSocket), p.Host, family, kind)
	case family == unix.AF_NETLINK:
		s = initSocket(new(netlinkSocket), p.Host, family, kind)
	default:
		return 0, unix.EAFNOSUPPORT
	}
	return p.create(s, kindAndFlags)
}

func initSocket[S socketFile](self S, h *Host, family, kind int) S {
	*self.common() = socket{self: self, host: h, family: family, kind: kind, options: defaultOptions(h)}
	return self
}

func (s *socket) common() *socket                     { return s }
func (*socket) connect(address) unix.Errno            { return unix.EOPNOTSUPP }
func (*socket) listen(int) unix.Errno                 { return unix.EOPNOTSUPP }
func (*socket) accept() (socketFile, unix.Errno)      { return nil, unix.EOPNOTSUPP }
func (*socket) shutdown(_, _ bool) unix.Errno         { return unix.ENOTCONN }
func (*socket) queues() (unread, unacked, unsent int) { return 0, 0, 0 }

func (s *socket) bind(at address) unix.Errno {
	if s.local.IsValid() {
		return unix.EINVAL
	}
	return s.host.bind(s, at.AddrPort)
}

func (s *socket) read(p []byte) (int, unix.Errno) {
	n, _, errno := s.self.receive(p, 0)
	return min(n, len(p)), errno
}

func (s *socket) write(p []byte) (int, unix.Errno) { return s.self.send(p, address{}) }

func (s *socket) clock() *clock { return &s.host.network.clock }

// takeError returns the pending error and clears it, as any system call that reports it does.
func (s *socket) takeError() (err unix.Errno) {
	err, s.err = s.err, 0
	return err
}

// covers reports whether s, if bound to one address, gets the packets for another.
func (s *socket) covers(bound, other netip.Addr) bool {
	return bound == other || bound.IsUnspecified() && (bound.Is4() == other.Is4() || bound.Is6() && !s.ipv6Only)
}

// bindIfUnbound gives s an ephemeral port on all addresses, unless it has a port.
func (s *socket) bindIfUnbound() unix.Errno {
	switch {
	case s.local.IsValid():
		return 0
	case s.family == unix.AF_INET:
		return s.host.bind(s, netip.AddrPortFrom(netip.IPv4Unspecified(), 0))
	}
	return s.host.bind(s, netip.AddrPortFrom(netip.IPv6Unspecified(), 0))
}

// route binds s if necessary, and returns both ends of its packets for a destination.
func (s *socket) route(to netip.AddrPort) (flow, unix.Errno) {
	if to.Addr().IsUnspecified() {
		to = netip.AddrPortFrom(loopback, to.Port())
	}
	source, errno := s.host.source(to.Addr())
	switch {
	case errno != 0:
		return flow{}, errno
	case s.bindIfUnbound() != 0:
		return flow{}, unix.EADDRNOTAVAIL
	case s.local.Addr().IsUnspecified():
		return flow{netip.AddrPortFrom(source, s.local.Port()), to}, 0
	case s.local.Addr().IsLoopback() && !s.host.owns(to.Addr()):
		return flow{}, unix.EINVAL
	}
	return flow{s.local, to}, 0
}

func (s *socket) describe() Socket {
	network := "udp"
	switch {
	case s.family == unix.AF_UNIX:
		network = "unix"
	case s.family == unix.AF_NETLINK:
		network = "netlink"
	case s.kind == unix.SOCK_STREAM:
		network = "tcp"
	}
	return Socket{network, s.local, s.remote, s.listening, network == "tcp" && s.remote.IsValid() && !s.isPeerOpen()}
}

func (s *socket) isPeerOpen() bool {
	host := s.host
	if !host.owns(s.remote.Addr()) {
		host = host.network.hosts[s.remote.Addr()]
	}
	if host == nil {
		return false
	}
	peer := host.conns[flow{s.remote, s.local}]
	return peer != nil && !peer.orphan
}

// A byteQueue holds received bytes without copying them.
type byteQueue struct {
	chunks [][]byte
	size   int
}

func (q *byteQueue) push(p []byte) {
	q.chunks, q.size = append(q.chunks, p), q.size+len(p)
}

func (q *byteQueue) read(p []byte, peek bool) (n int) {
	for _, chunk := range q.chunks {
		if n += copy(p[n:], chunk); n == len(p) {
			break
		}
	}
	if peek {
		return n
	}
	q.size -= n
	for left := n; left > 0; {
		taken := min(left, len(q.chunks[0]))
		left -= taken
		if q.chunks[0] = q.chunks[0][taken:]; len(q.chunks[0]) == 0 {
			q.chunks[0], q.chunks = nil, q.chunks[1:]
		}
	}
	return n
}
