package udp

import (
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// A Socket is a UDP socket that one goroutine reads, and that the new process can
// go on with: no datagram is lost then.
type Socket struct {
	*net.UDPConn
	raw     syscall.RawConn
	dealing sync.Mutex // held while a datagram is dealt with, and by Hold
	control []byte     // for the control messages of that datagram
	scope   atomic.Pointer[groupScope]

	joinedOn      net.Interface // as of the latest Rejoin; only the name while that interface is gone
	awaited       string        // the interface for which joinedOn is a substitute; "" for none
	maySubstitute bool          // Rejoin has not been called since AllowSubstitute
}

// controlBytes holds the packet information of both IPv4 and IPv6.
const controlBytes = 128

// Open opens a socket at addr, as [Listen] does for the interface with that name. If addr is a group, the socket receives
// only that group's datagrams.
func Open(addr netip.AddrPort, name string) (*Socket, error) {
	if addr.Addr().IsMulticast() && name != "" {
		splitGroups.Store(groupKey(addr.Addr(), addr.Port()), true) // before the first datagram can reach another socket
	}
	c, err := Listen(addr, name)
	if err != nil {
		return nil, err
	}
	s, err := NewSocket(c)
	if err != nil {
		return nil, err
	}
	s.setScope(addr.Addr(), name, unknownIndex)
	_ = s.Rejoin(new(Host), addr.Addr(), name) // notes the interface that Listen has joined on
	return s, nil
}

// NewSocket makes a Socket of c.
func NewSocket(c *net.UDPConn) (*Socket, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		c.Close()
		return nil, err
	}
	s := &Socket{UDPConn: c, raw: raw, control: make([]byte, controlBytes)}
	if s.boundTo().Addr().IsUnspecified() { // as the socket of a group is too
		s.requestPacketInfo()
	}
	return s, nil
}

func (s *Socket) boundTo() netip.AddrPort { return s.LocalAddr().(*net.UDPAddr).AddrPort() }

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

// Receive waits for a datagram, reads it into buf and has fn deal with it, unless it is meant for another feed.
func (s *Socket) Receive(buf []byte, fn func(data []byte, f Flow)) error {
	for {
		var held bool
		var fault error
		err := s.raw.Read(func(fd uintptr) bool {
			if held = !s.dealing.TryLock(); held {
				return true
			}
			defer s.dealing.Unlock()
			n, from, err := receiveFlow(int(fd), buf, s.control, s.scope.Load())
			if err == unix.EAGAIN {
				return false
			}
			if fault = err; from.Remote.IsValid() {
				fn(buf[:n], from)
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
