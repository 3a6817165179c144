package cli

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// processID asks the kernel for the PID that listens on a local gateway's socket. It returns 0 for a process outside
// this PID namespace. The PID that a gateway in a container reports itself would name some other process here.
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
	self, err := g.member("") // make sure that the peer is a gateway before it is sent a signal
	if err != nil {
		return 0, err
	}
	if int(peer.Pid) == os.Getpid() { // gVisor returns the caller's PID instead of the peer's
		return reportedID(self.Process), nil
	}
	return int(peer.Pid), nil
}

// reportedID returns the PID that a gateway reports, if the local process with that PID runs the gateway's binary, and
// otherwise 0.
func reportedID(p *api.Process) int {
	if p == nil {
		return 0
	}
	if program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", p.PID)); err != nil || strings.TrimSuffix(program, " (deleted)") != p.Program {
		return 0
	}
	return p.PID
}
