//go:build darwin || dragonfly || freebsd || openbsd

package engine

import (
	"errors"
	"net/netip"
	"syscall"

	"github.com/panjf2000/gnet/v2/pkg/socket"
	"golang.org/x/sys/unix"
)

// inheritsKeepAlive is false, so keepalive is set after accept. macOS 12 and 13 drop a listening socket whose
// keepalive timer fires, and later versions do not pass the idle time on.
const inheritsKeepAlive = false

func streamSocket(family int) (int, error) {
	syscall.ForkLock.RLock()
	fd, err := unix.Socket(family, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return -1, err
	}
	if err = unix.SetNonblock(fd, true); err != nil {
		sysClose(fd)
		return -1, err
	}
	allowLateOptions(fd)
	return fd, nil
}

// socketPair returns the two ends of a connection inside the process.
func socketPair() (ends [2]int, err error) {
	syscall.ForkLock.RLock()
	ends, err = unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(ends[0])
		unix.CloseOnExec(ends[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return ends, err
	}
	if err = errors.Join(unix.SetNonblock(ends[0], true), unix.SetNonblock(ends[1], true)); err != nil {
		closeAll(ends[:])
	}
	return ends, err
}

// openListeners makes one listening socket and a duplicate of it for every other
// loop: SO_REUSEPORT does not spread connections evenly on these systems. All loops
// wake for a connection and one gets it.
func openListeners(addr netip.AddrPort, n int, with sharing, o *Options) ([]int, error) {
	fd, err := listenSocket(addr, with, o)
	if err != nil {
		return nil, err
	}
	fds := []int{fd}
	if err = unix.Listen(fd, o.Backlog); err != nil {
		closeAll(fds)
		return nil, err
	}
	for len(fds) < n {
		dup, err := socket.Dup(fd)
		if err != nil {
			closeAll(fds)
			return nil, err
		}
		fds = append(fds, dup)
	}
	return fds, nil
}
