package cli

import (
	"cmp"
	"net"
	"syscall"
)

// processID asks the kernel which process listens at the socket of a local gateway. It returns 0 for one that this PID
// namespace cannot see: the id that a gateway in a container reports is that of some other process here.
func (g *gateway) processID() (int, error) {
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: g.socket})
	if err != nil {
		return 0, closed(g.socket, err)
	}
	defer c.Close()
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, closed(g.socket, err)
	}
	var peer *syscall.Ucred
	var fault error
	err = raw.Control(func(fd uintptr) {
		peer, fault = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if err := cmp.Or(err, fault); err != nil {
		return 0, closed(g.socket, err)
	}
	if _, err := g.member(""); err != nil { // only a gateway is sent a signal
		return 0, err
	}
	return int(peer.Pid), nil
}
