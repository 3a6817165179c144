package access

import (
	"net"
	"syscall"
)

// peerOf names the user at the other end of a unix socket, as the kernel knows him; "" when
// it does not tell.
func peerOf(c *net.UnixConn) string {
	if id, ok := peerID(c); ok {
		return userName(uint64(id))
	}
	return ""
}

func peerID(c *net.UnixConn) (id uint32, ok bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) {
		if peer, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
			id, ok = peer.Uid, true
		}
	})
	return id, ok
}
