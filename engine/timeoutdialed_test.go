//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

func TestTimeOutDialedSparesOtherServersAndPausedConns(t *testing.T) {
	t.Parallel()
	e := start(t, Options{Loops: 1})
	l := e.Loop(0)
	newServer := func() netip.AddrPort { // its kernel connects, and nobody reads
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		return netip.MustParseAddrPort(ln.Addr().String())
	}
	connect := func(addr netip.AddrPort) (*Conn, chan error) {
		conns, closed := make(chan *Conn, 1), make(chan error, 1)
		h := &funcs{connected: func(c *Conn) { conns <- c }, closed: func(_ *Conn, err error) { closed <- err }}
		onLoop(t, l, func() { l.Dial(addr, patience, h.on) })
		return receive(t, "the connection", conns), closed
	}
	frozen := newServer()
	_, other := connect(newServer())
	pausedConn, paused := connect(frozen)
	_, active := connect(frozen)
	onLoop(t, l, pausedConn.Pause)

	e.TimeOutDialed([]netip.AddrPort{frozen})
	if err := receive(t, "the end", active); !errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("got %v", err)
	}
	if onLoop(t, l, func() {}); len(other)+len(paused) > 0 {
		t.Errorf("%d conns to another server and %d paused ones have ended", len(other), len(paused))
	}
}
