package access

import (
	"net"
	"os"
	"syscall"
)

// peerOf returns the name of the user at the other end of a Unix socket, or "" if the kernel does not report it.
func peerOf(c *net.UnixConn) string {
	if id, ok := peerID(c); ok {
		return userName(uint64(id))
	}
	return ""
}

func peerID(c *net.UnixConn) (id uint32, ok bool) {
	peer := peerCredentials(c)
	if peer == nil {
		return 0, false
	}
	return peer.Uid, true
}

// isOtherProcess reports whether the peer of c is known to be another process.
func isOtherProcess(c *net.UnixConn) bool {
	peer := peerCredentials(c)
	return peer != nil && int(peer.Pid) != os.Getpid()
}

// peerCredentials returns the SO_PEERCRED of c, or nil if the kernel does not report it.
func peerCredentials(c *net.UnixConn) (peer *syscall.Ucred) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if found, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
				peer = found
			}
		})
	}
	return peer
}
