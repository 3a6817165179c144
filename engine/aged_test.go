//go:build (darwin || dragonfly || freebsd || linux || openbsd) && !race

package engine

import (
	"io"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestSlowReadersQueueAllocatesNothingAfterManySmallMessages(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage allocates")
	}
	e := start(t, Options{Loops: 1})
	large, queued := pattern(512<<10), make(chan int, 1)
	nc := dial(t, listen(t, e, func(c *Conn) Handler {
		_ = c.Control(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, 64<<10) })
		return (&funcs{data: func(c *Conn, _ []byte) {
			c.Send(large)
			queued <- c.Pending()
		}}).on(c)
	}).Addr())
	_ = nc.SetReadBuffer(64 << 10)
	_ = nc.SetDeadline(time.Now().Add(time.Minute))

	// More conns have output at once than a loop keeps chunks for, as in a batch.
	l, outs := &Loop{engine: new(Engine)}, make([]outbound, 100)
	for range 2000 {
		for i := range outs {
			outs[i].add(l, large[:125])
		}
		for i := range outs {
			outs[i].consume(l, 125)
		}
	}

	got := make([]byte, len(large))
	n := testkit.AllocsPerRun(50, func() {
		if _, err := nc.Write(got[:1]); err != nil {
			t.Fatal(err)
		}
		if n := <-queued; n < chunkMax {
			t.Fatalf("only %d bytes were queued", n)
		}
		if _, err := io.ReadFull(nc, got); err != nil {
			t.Fatal(err)
		}
	})
	if n != 0 {
		t.Errorf("%v allocations for a queue of several chunks, want 0", n)
	}
}
