package engine

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// A paused conn keeps its peer's address after a reset. CheckReset ends it, unless the peer had closed in order before.
func TestResetOfPausedConn(t *testing.T) {
	t.Parallel()
	for name, way := range map[string]struct {
		fin    bool
		writes int // after the peer has closed
	}{
		"RST": {}, "RST, write": {writes: 1}, "FIN, write": {fin: true, writes: 1}, "FIN, two writes": {fin: true, writes: 2},
	} {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			var got []byte
			conns, closed := make(chan *Conn, 1), make(chan error, 1)
			ln := listen(t, e, func(c *Conn) Handler {
				c.Pause()
				conns <- c
				return finisher{(&funcs{
					data:   func(c *Conn, p []byte) { got = append(got, p...); c.Close() },
					closed: func(_ *Conn, err error) { closed <- err },
				}).on(c)}
			})
			nc, c, l := dial(t, ln.Addr()), receive(t, "conn", conns), e.Loop(0)
			_, err := nc.Write([]byte("backlog"))
			if tcp := net.Conn(nc).(*net.TCPConn); way.fin {
				err = errors.Join(err, tcp.CloseWrite()) // Close sends no FIN while a child of another test holds the socket
			} else {
				err = errors.Join(err, tcp.SetLinger(0))
			}
			if err = errors.Join(err, nc.Close()); err != nil {
				t.Fatal(err)
			}
			writes := way.writes
			if way.fin {
				onLoop(t, l, func() { c.Send([]byte("provokes a reset")) })
				writes--
			}
			until(t, l, "the reset arrives", func() bool { return !sysPeer(int(c.fd)).IsValid() })
			if writes > 0 {
				onLoop(t, l, func() { c.Send([]byte("fails")) })
			}
			onLoop(t, l, func() {
				if addr := c.RemoteAddr(); addr.String() != nc.LocalAddr().String() {
					t.Errorf("RemoteAddr is %v, want %v", addr, nc.LocalAddr())
				}
				if c.CheckReset() == way.fin {
					t.Errorf("CheckReset reports %v", way.fin)
				}
				c.Resume()
			})
			err = receive(t, "Closed", closed)
			if way.fin && string(got) != "backlog" || !way.fin && (got != nil || !errors.Is(err, syscall.ECONNRESET)) {
				t.Errorf("read %q, Closed(%v)", got, err)
			}
		})
	}
}
