//go:build linux

package kernel

import (
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	maxDatagramBytes = 65507
	datagramOverhead = 384 // bytes of a receive buffer that a datagram takes besides its payload
)

type udpSocket struct {
	socket
	queue []datagram
	bytes int // in queue
}

type datagram struct {
	from netip.AddrPort
	data []byte
}

func (d datagram) size() int { return len(d.data) + datagramOverhead }

func (s *udpSocket) connect(to address) unix.Errno {
	f, errno := s.route(to.AddrPort)
	if errno == 0 {
		s.local, s.remote, s.connected = f.local, f.remote, true
	}
	return errno
}

func (s *udpSocket) send(p []byte, to address) (int, unix.Errno) {
	if !to.IsValid() {
		to.AddrPort = s.remote
	}
	switch {
	case !to.IsValid():
		return 0, unix.EDESTADDRREQ
	case len(p) > maxDatagramBytes:
		return 0, unix.EMSGSIZE
	case s.err != 0:
		return 0, s.takeError()
	}
	f, errno := s.route(to.AddrPort)
	if errno != 0 {
		return 0, errno
	}
	if host, v := s.host.network.route(s.host, Packet{From: f.local, To: f.remote, UDP: true}); host != nil {
		d := datagram{f.local, slices.Clone(p)}
		s.clock().after(v.Delay, func() {
			if r := host.receiver(unix.SOCK_DGRAM, f.local, f.remote); r != nil && !v.Reject {
				r.self.(*udpSocket).deliver(d)
			} else if s.connected {
				s.clock().after(v.Delay, s.refused)
			}
		})
	}
	return len(p), 0
}

func (s *udpSocket) deliver(d datagram) {
	if s.bytes < s.receiveBuffer {
		s.queue, s.bytes = append(s.queue, d), s.bytes+d.size()
		s.notify(unix.EPOLLIN)
	}
}

// refused handles ICMP's "port unreachable".
func (s *udpSocket) refused() {
	s.err = unix.ECONNREFUSED
	s.notify(unix.EPOLLERR)
}

func (s *udpSocket) receive(p []byte, flags int) (int, address, unix.Errno) {
	switch {
	case s.err != 0:
		return 0, address{}, s.takeError()
	case len(s.queue) == 0:
		return 0, address{}, unix.EAGAIN
	}
	d := s.queue[0]
	if flags&unix.MSG_PEEK == 0 {
		s.queue[0], s.queue, s.bytes = datagram{}, s.queue[1:], s.bytes-d.size()
	}
	copy(p, d.data)
	return len(d.data), address{AddrPort: d.from}, 0
}

func (s *udpSocket) poll() uint32 {
	return unix.EPOLLOUT | flag[uint32](len(s.queue) > 0, unix.EPOLLIN) | flag[uint32](s.err != 0, unix.EPOLLERR)
}

func (s *udpSocket) release() { s.host.unbind(&s.socket) }
