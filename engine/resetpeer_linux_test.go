package engine

import (
	"testing"
	"time"
)

// The kernel reports a reset only once, and goes on counting the bytes that the peer will never acknowledge.
func TestConnDoesNotWaitForPeerThatHasReset(t *testing.T) {
	t.Parallel()
	for name, takeError := range map[string]func(*Conn){
		"a write":    func(c *Conn) { c.Send([]byte("fails")) },
		"CheckReset": func(c *Conn) { c.CheckReset() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &slowPeer{t: t, e: start(t, Options{Loops: 1}), closed: make(chan error, 1)}
			conns := make(chan *Conn, 1)
			ln := listen(t, p.e, func(c *Conn) Handler {
				c.Pause()
				conns <- c
				return finisher{(&funcs{closed: func(_ *Conn, err error) { p.closed <- err }}).on(c)}
			})
			nc, c, l := dial(t, ln.Addr()), receive(t, "conn", conns), p.e.Loop(0)
			if _, err := nc.Write([]byte("backlog")); err != nil {
				t.Fatal(err)
			}
			_ = nc.CloseWrite() // Close sends no FIN while a child of another test holds the socket
			_ = nc.Close()
			turn(t, l, func() { c.Send(pattern(512 << 10)) }) // more than the peer's window, so some of it stays unsent
			until(t, l, "the reset arrives", func() bool { return !sysPeer(int(c.fd)).IsValid() })
			turn(t, l, func() { takeError(c) })
			turn(t, l, c.Close)
			until(t, l, "the backlog is read", func() bool { return c.flags&(flagEOF|flagDead) != 0 })
			p.pass(10 * time.Second)
			receive(t, "Closed", p.closed)
			if n := exactStats(p.e).SendTimeouts; n != 0 {
				t.Errorf("%d send timeouts", n)
			}
		})
	}
}
