//go:build darwin || freebsd

package engine

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestKeepAliveIsSetAfterAccept(t *testing.T) {
	e := start(t, Options{Loops: 1, KeepAlive: 2 * keepAliveProbes * 7 * time.Second})
	type settings struct {
		on       bool
		interval int
	}
	read := func(fd int) settings {
		on, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE)
		interval, _ := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL)
		return settings{on != 0, interval}
	}
	accepted := make(chan settings, 1)
	ln := listen(t, e, func(c *Conn) Handler {
		accepted <- read(int(c.fd))
		return echoSend.on(c)
	})
	e.live.Add(staggerFrom) // Linux staggers probes through the listener
	defer e.live.Add(-staggerFrom)
	e.Advance(tick)
	dial(t, ln.Addr())
	if got, want := receive(t, "accept", accepted), (settings{true, 7}); got != want {
		t.Errorf("the accepted socket has %+v, want %+v", got, want)
	}
	if read(ln.acceptors[0].fd).on {
		t.Error("the listening socket has keepalive")
	}
}
