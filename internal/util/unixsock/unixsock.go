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
	"net/netip"
	"regexp"
	"strings"
	"syscall"
)

// Prefix marks a socket path in configurations, logs and addresses.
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

// MaxPath is the length in bytes of the longest path that a socket can have on this system.
const MaxPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// inURI matches a URI that names a Unix socket. It does not match a host called "unix" with a port.
var inURI = regexp.MustCompile(`(?i)^(([\w+]+://)?unix:\D|unix//)`)

// InURI reports whether the URI of a backend names a socket, as http://unix:/run/app.sock:/ and unix:/run/app.sock do.
func InURI(uri string) bool { return inURI.MatchString(uri) }
