//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"
	"slices"
	"syscall"
)

// TimeOutDialed ends the conns that were dialed to one of the servers with ETIMEDOUT. It is for a server whose process
// is known to have failed, although its kernel still acknowledges. A paused conn stays, because a slow client has yet
// to get what the kernel has received. Safe for any goroutine; it does not wait.
func (e *Engine) TimeOutDialed(servers []netip.AddrPort) {
	for i := range e.NumLoops() {
		l := e.Loop(i)
		l.Post(func() {
			l.WalkConns(func(c *Conn, _ Handler) {
				if c.fd >= 0 && c.flags&flagPaused == 0 && !c.Accepted() && slices.Contains(servers, c.RemoteAddr()) {
					c.fail(syscall.ETIMEDOUT)
				}
			}, func() {})
		})
	}
}
