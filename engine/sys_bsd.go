//go:build darwin || dragonfly || freebsd || openbsd

package engine

import (
	"net/netip"
	"os"
	"syscall"

	gio "github.com/panjf2000/gnet/v2/pkg/io"
	"github.com/panjf2000/gnet/v2/pkg/socket"
	"golang.org/x/sys/unix"
)

func errnoOf(err error) syscall.Errno {
	if err == nil {
		return 0
	}
	if e, ok := err.(syscall.Errno); ok {
		return e
	}
	return syscall.EIO
}

func sysPeer(fd int) netip.AddrPort { return socketName(fd, unix.Getpeername) }

func sysLocal(fd int) netip.AddrPort { return socketName(fd, unix.Getsockname) }

// sysFormerPeer is zero: a reset takes the address from the socket.
func sysFormerPeer(int) netip.AddrPort { return netip.AddrPort{} }

// sysRecv reads from a socket; 0 and no error is the peer's FIN.
func sysRecv(fd int, p []byte) (int, syscall.Errno) {
	for {
		n, err := unix.Read(fd, p)
		if err != unix.EINTR {
			return max(n, 0), errnoOf(err)
		}
	}
}

// sysSend writes to a socket; the runtime ignores SIGPIPE on sockets.
func sysSend(fd int, p []byte) (int, syscall.Errno) {
	for {
		n, err := unix.Write(fd, p)
		if err != unix.EINTR {
			return max(n, 0), errnoOf(err)
		}
	}
}

// sysAccept takes one connection, non-blocking and close-on-exec.
func sysAccept(fd int) (int, netip.AddrPort, syscall.Errno) {
	n, peer, err := socket.Accept(fd)
	return n, addrPort(peer), errnoOf(err)
}

func sysConnect(fd int, to netip.AddrPort) error { return unix.Connect(fd, socketAddress(to)) }

func sysClose(fd int) { _ = unix.Close(fd) }

// sysShutdown sends our FIN.
func sysShutdown(fd int) { _ = unix.Shutdown(fd, unix.SHUT_WR) }

// An iovecs is a loop's scratch for gathered writes.
type iovecs struct {
	vec [maxIov][]byte
}

func (v *iovecs) set(i int, p []byte) { v.vec[i] = p }

func (v *iovecs) send(fd, k int) (int, syscall.Errno) {
	for {
		n, err := gio.Writev(fd, v.vec[:k])
		if err == unix.EINTR {
			continue
		}
		clear(v.vec[:k])
		return max(n, 0), errnoOf(err)
	}
}

// sysUnsent returns the number of bytes that may not have been sent: these systems do not tell them from those in flight.
func sysUnsent(fd int) int { return sysUnacked(fd) }

// setOption sets a socket option of type int.
func setOption(fd, level, name, value int) error {
	return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, level, name, value))
}

// sysKeepAlive turns keepalive probes on. The times are in seconds.
func sysKeepAlive(fd, idle, interval, probes int) error {
	return socket.SetKeepAlive(fd, true, idle, interval, probes)
}

// unanswered is always false: the kernel counts the probes alone.
func unanswered(int) bool { return false }

// setStallTimeout does nothing: these systems have no common option for it.
func setStallTimeout(int, int) error { return nil }
