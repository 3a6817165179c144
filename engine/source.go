//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/panjf2000/gnet/v2/pkg/socket"
	"golang.org/x/sys/unix"
)

// Sources are the local addresses from which outgoing connections are made. Each has its own ephemeral ports for each
// destination. The zero value leaves the address to the system. Safe for any goroutine.
type Sources struct {
	Addrs []netip.Addr // must not change

	failures atomic.Pointer[map[path]pathFailure] // replaced whole
}

// A path is a source address, which is zero for the system's choice, and a destination.
type path struct {
	from netip.Addr
	to   netip.AddrPort
}

type pathFailure struct {
	err   error
	until time.Time
}

// exhaustedPause is how long a path without a free port is not tried again, for each source address. The kernel takes
// milliseconds to find that all ports are taken, and the event loop waits meanwhile.
const exhaustedPause = 100 * time.Millisecond

// Reaches reports whether a connection to the address to can have the source address from.
func Reaches(from, to netip.Addr) bool {
	return from.Is4() == to.Unmap().Is4() && (!from.IsLoopback() || to.IsLoopback())
}

// Try calls connect with the source addresses that reach to, beginning with a random one, until one has a free port.
// If none reaches it, connect gets the zero address. Try returns the last error.
func (s *Sources) Try(to netip.AddrPort, connect func(from netip.Addr) error) (err error) {
	if !slices.ContainsFunc(s.Addrs, func(from netip.Addr) bool { return Reaches(from, to.Addr()) }) {
		return s.tryPath(path{to: to}, connect)
	}
	next := rand.IntN(len(s.Addrs)) // a rotation could fall into step with that of the backends
	for !Reaches(s.Addrs[next], to.Addr()) {
		next = rand.IntN(len(s.Addrs))
	}
	for i := range s.Addrs {
		from := s.Addrs[(next+i)%len(s.Addrs)]
		if !Reaches(from, to.Addr()) {
			continue
		}
		if err = s.tryPath(path{from, to}, connect); !lacksPort(err) {
			break
		}
	}
	return err
}

func (s *Sources) tryPath(p path, connect func(from netip.Addr) error) error {
	var failures map[path]pathFailure
	if known := s.failures.Load(); known != nil {
		failures = *known
	}
	if f, ok := failures[p]; ok && time.Now().Before(f.until) {
		return f.err
	}
	err := connect(p.from)
	if err == nil {
		return nil
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) && !p.from.IsValid() && lacksIPv6(p.to) {
		return os.NewSyscallError("connect", syscall.EAFNOSUPPORT) // as from a kernel without IPv6
	}
	if lacksPort(err) { // of two concurrent updates one is lost, which costs another attempt
		now := time.Now()
		next := map[path]pathFailure{}
		maps.Copy(next, failures)
		maps.DeleteFunc(next, func(_ path, f pathFailure) bool { return now.After(f.until) })
		next[p] = pathFailure{err, now.Add(exhaustedPause * time.Duration(max(len(s.Addrs), 1)))}
		s.failures.Store(&next)
	}
	return err
}

// lacksPort reports whether another source address may succeed where one has failed with err. EAGAIN is that of UDP.
func lacksPort(err error) bool {
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EAGAIN)
}

// lacksIPv6 reports whether this host has no IPv6 address from which to reach to. A TCP connect fails in the same way
// as when the ports have run out. A UDP connect tells the two apart, and sends nothing.
func lacksIPv6(to netip.AddrPort) bool {
	if to.Addr().Unmap().Is4() {
		return false
	}
	c, err := net.DialUDP("udp6", nil, net.UDPAddrFromAddrPort(to))
	if err == nil {
		_ = c.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}

// Connect starts to connect the non-blocking socket fd.
func (s *Sources) Connect(fd int, to netip.AddrPort) error {
	return s.Try(to, func(from netip.Addr) error {
		if err := BindSource(fd, from); err != nil {
			return err
		}
		err := sysConnect(fd, to)
		if errors.Is(err, syscall.EINPROGRESS) || errors.Is(err, syscall.EINTR) {
			return nil
		}
		return err
	})
}

// BindSource prepares the socket fd to connect from an address, or from that of the system's choice if from is zero.
func BindSource(fd int, from netip.Addr) error {
	useAllPorts(fd)
	if !from.IsValid() {
		return nil
	}
	deferPortChoice(fd)
	return os.NewSyscallError("bind", unix.Bind(fd, socketAddress(netip.AddrPortFrom(from, 0))))
}

func socketAddress(addr netip.AddrPort) unix.Sockaddr {
	if ip := addr.Addr().Unmap(); ip.Is4() {
		return &unix.SockaddrInet4{Addr: ip.As4(), Port: int(addr.Port())}
	}
	return socket.NetAddrToSockaddr(net.TCPAddrFromAddrPort(addr))
}

// A PortRange describes the system's ephemeral ports.
type PortRange struct {
	Size int // 0 if it is unknown
	// Fast is how many of them one source address can use for one destination before connecting gets slow.
	Fast    int
	Setting string // the sysctl that changes Size
}
