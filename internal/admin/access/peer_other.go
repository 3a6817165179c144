//go:build !linux

package access

import "net"

// peerOf names the user at the other end of a unix socket; "" is that this system is not
// asked.
func peerOf(*net.UnixConn) string { return "" }

// isOtherProcess is only asked about inherited sockets, which this system does not have.
func isOtherProcess(*net.UnixConn) bool { return false }
