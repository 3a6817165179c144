// Package unixsock gives a Unix socket a [netip.AddrPort], so that it can stand wherever the address of a backend does,
// and names the reasons why a connection to one fails. It opens no socket.
//
// The address is the IPv6 loopback address with the path as its zone, and port 0, which no TCP backend has:
//
//	[::1%unix:/run/app.sock]:0
//
// So every rule for loopback addresses also holds for a socket, which is just as local to its host.
package unixsock

import (
	"errors"
	"net/netip"
	"strings"
	"syscall"
)

// Prefix precedes the path wherever a socket is written.
const Prefix = "unix:"

// Addr returns the address of the socket at path. A path that begins with @ is in Linux's abstract namespace.
func Addr(path string) netip.AddrPort {
	return netip.AddrPortFrom(netip.IPv6Loopback().WithZone(Prefix+path), 0)
}

// Path returns the path of the socket at addr, or "" for any other address.
func Path(addr netip.AddrPort) string {
	if addr.Port() != 0 || !addr.Addr().IsLoopback() {
		return ""
	}
	if path, ok := strings.CutPrefix(addr.Addr().Zone(), Prefix); ok {
		return path
	}
	return ""
}

// Is reports whether addr is that of a Unix socket.
func Is(addr netip.AddrPort) bool { return Path(addr) != "" }

// Format returns unix:PATH for a socket, and the usual text of any other address.
func Format(addr netip.AddrPort) string {
	if Is(addr) {
		return addr.Addr().Zone()
	}
	return addr.String()
}

// IsAbstract reports whether path is a name in Linux's abstract namespace, and so has no file.
func IsAbstract(path string) bool { return strings.HasPrefix(path, "@") }

// The results of [ConnectError].
var (
	ErrMissing   = errors.New("its socket file does not exist")
	ErrDenied    = errors.New("this process may not open its socket: permission denied")
	ErrNotStream = errors.New("its path is not a stream socket")
	ErrQueueFull = errors.New("its listen queue is full")
)

// ConnectError translates the result of connect(2) on a non-blocking Unix socket. The error numbers are not wrapped,
// because they mean something else for TCP: EAGAIN is a lack of ports there.
func ConnectError(err error) error {
	switch {
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		return ErrMissing
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return ErrDenied
	case errors.Is(err, syscall.ENOTSOCK), errors.Is(err, syscall.EPROTOTYPE):
		return ErrNotStream
	case errors.Is(err, syscall.EAGAIN):
		return ErrQueueFull
	}
	return err
}
