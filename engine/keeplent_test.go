//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"io"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// What conns were lent is kept once for all of them, and goes on behind and before what is their own.
func TestKeepLent(t *testing.T) {
	burst := pattern(4 << 20)
	conns := make(chan *Conn, 2)
	e := start(t, Options{Loops: 1, KernelBuffer: 64 << 10, Limit: 64 << 20})
	ln := listen(t, e, func(c *Conn) Handler {
		conns <- c
		return &funcs{c: c}
	})
	next := start(t, Options{Loops: 1, Limit: 64 << 20})
	want := append(append([]byte("first"), burst...), "last"...)
	var first *byte
	for range 2 {
		peer := dial(t, ln.Addr())
		c := receive(t, "conn", conns)
		var k Kept
		onLoop(t, e.Loop(0), func() {
			c.Write([]byte("first"))
			c.Lend(burst)
			c.Write([]byte("last"))
			k, _ = c.Keep()
			k.FD, _ = unix.Dup(k.FD)
			_ = e.Loop(0).forget(c) // the old process is gone
			c.dropOut(e.Loop(0))
		})
		if len(k.Lent) != 2 || !k.Lent[0].Lent || first != nil && first != &k.Lent[0].Bytes[0] {
			t.Fatalf("%d bytes and %d parts are kept", len(k.Pending), len(k.Lent))
		}
		first = &k.Lent[0].Bytes[0]
		onLoop(t, next.Loop(0), func() { next.Loop(0).Continue(&k, nil, func(c *Conn) Handler { return &funcs{c: c} }) })
		got := make([]byte, len(want))
		_ = peer.SetReadDeadline(time.Now().Add(patience))
		if n, err := io.ReadFull(peer, got); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s%d of %d bytes, %v", integrity.MarkRead(err), n, len(want), err)
		}
		testkit.Eventually(t, "nothing pending", func() bool { return next.pending.Load() == 0 })
	}
}
