package udp

import (
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// A Socket is a UDP socket that one goroutine reads, and that the new process can
// go on with: no datagram is lost then.
type Socket struct {
	*net.UDPConn
	raw     syscall.RawConn
	dealing sync.Mutex // held while a datagram is dealt with, and by Hold

	joinedOn    net.Interface // as of the latest Rejoin; only the name while that interface is gone
	awaited     string        // the interface for which joinedOn is a substitute; "" for none
	isDuplicate bool          // Rejoin has not been called since Duplicate
}

// NewSocket makes a Socket of c.
func NewSocket(c *net.UDPConn) (*Socket, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		c.Close()
		return nil, err
	}
	return &Socket{UDPConn: c, raw: raw}, nil
}

// Inherit makes a Socket of a descriptor that the old process has left.
func Inherit(fd int) (*Socket, error) {
	f := os.NewFile(uintptr(fd), "udp")
	defer f.Close()
	c, err := net.FilePacketConn(f) // with a descriptor of its own
	if err != nil {
		return nil, err
	}
	u, ok := c.(*net.UDPConn)
	if !ok {
		c.Close()
		return nil, net.UnknownNetworkError(c.LocalAddr().Network())
	}
	return NewSocket(u)
}

// FD is the descriptor, for the new process.
func (s *Socket) FD() (fd int) {
	fd = -1
	_ = s.raw.Control(func(is uintptr) { fd = int(is) })
	return fd
}

// Receive waits for a datagram, reads it into buf and has fn deal with it.
func (s *Socket) Receive(buf []byte, fn func(data []byte, from netip.AddrPort)) error {
	for {
		var held bool
		var fault error
		err := s.raw.Read(func(fd uintptr) bool {
			if held = !s.dealing.TryLock(); held {
				return true
			}
			defer s.dealing.Unlock()
			n, from, err := unix.Recvfrom(int(fd), buf, unix.MSG_DONTWAIT)
			for err == unix.EINTR {
				n, from, err = unix.Recvfrom(int(fd), buf, unix.MSG_DONTWAIT)
			}
			if err == unix.EAGAIN {
				return false
			}
			if fault = err; err == nil {
				fn(buf[:n], addrPort(from))
			}
			return true
		})
		switch {
		case err != nil:
			return err
		case !held:
			return fault
		}
		s.wait()
	}
}

// wait returns when goOn has been called.
func (s *Socket) wait() {
	s.dealing.Lock()
	defer s.dealing.Unlock()
}

// Hold waits until the datagram at hand has been dealt with, and leaves all others to the kernel
// until goOn is called.
func (s *Socket) Hold() (goOn func()) {
	s.dealing.Lock()
	return s.dealing.Unlock
}

func addrPort(sa unix.Sockaddr) netip.AddrPort {
	switch sa := sa.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(sa.Addr), uint16(sa.Port))
	case *unix.SockaddrInet6:
		ip := netip.AddrFrom16(sa.Addr)
		if sa.ZoneId != 0 {
			ip = ip.WithZone(strconv.Itoa(int(sa.ZoneId)))
		}
		return netip.AddrPortFrom(ip, uint16(sa.Port))
	}
	return netip.AddrPort{}
}
