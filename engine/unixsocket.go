//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// ErrQueueFull ends a dial to a Unix socket whose listen queue is full. The server has not seen the connection, and
// may take another in a moment. Only Linux reports it: macOS and FreeBSD refuse the connection.
var ErrQueueFull = unixsock.ErrQueueFull

// connectUnix connects fd to the Unix socket at addr. Unlike TCP, that succeeds or fails at once.
func (e *Engine) connectUnix(fd int, addr netip.AddrPort) error {
	e.unixPeers.Store(fd, addr)
	return unixsock.ConnectError(unix.Connect(fd, &unix.SockaddrUnix{Name: unixsock.Path(addr)}))
}

// unixPeer returns the address of the Unix socket that fd is connected to. It is zero for a pipe and for TCP.
//
// The kernel reports the name that the server has bound, which may be relative, or valid only in the server's
// container. That name is used only for a conn that an earlier process has dialed.
func (e *Engine) unixPeer(fd int) netip.AddrPort {
	sa, _ := unix.Getpeername(fd)
	peer, ok := sa.(*unix.SockaddrUnix)
	if !ok || peer.Name == "" || peer.Name == "@" { // how x/sys reports an unnamed socket on Linux
		return netip.AddrPort{}
	}
	if dialed, ok := e.unixPeers.Load(fd); ok {
		return dialed.(netip.AddrPort)
	}
	return unixsock.Addr(peer.Name)
}

// isUnix reports whether fd is a pipe, or a connection to a Unix socket.
func isUnix(fd int) bool {
	sa, _ := unix.Getsockname(fd)
	_, ok := sa.(*unix.SockaddrUnix)
	return ok
}

func (e *Engine) isPipe(fd int) bool { return isUnix(fd) && !e.unixPeer(fd).IsValid() }
