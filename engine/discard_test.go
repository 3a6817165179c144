//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// closeAtOnce serves a client with a response and Close, and passes its conn on.
func closeAtOnce(conns chan<- *Conn) *funcs {
	return &funcs{data: func(c *Conn, _ []byte) {
		c.Write([]byte("bye"))
		c.Close()
		conns <- c
	}}
}

// keepSending has nc send until the test ends.
func keepSending(t *testing.T, nc net.Conn) {
	t.Helper()
	var flooding sync.WaitGroup
	flooding.Go(func() { _, _ = io.CopyN(nc, zeros{}, 4<<30) })
	t.Cleanup(func() {
		_ = nc.Close()
		flooding.Wait()
	})
}

func TestDiscardingIsPaced(t *testing.T) {
	for name, tt := range map[string]struct{ peers, perTick int }{
		"one peer":   {1, connDiscardQuota + defaultReadBuffer},
		"many peers": {20, loopDiscardQuota + 20*defaultReadBuffer},
	} {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			ln := listen(t, e, closeAtOnce(make(chan *Conn, tt.peers)).on)
			for range tt.peers {
				keepSending(t, dial(t, ln.Addr()))
			}
			enough := int64(8 * tt.perTick)
			testkit.Eventually(t, "discarding goes on", func() bool { return int64(e.Stats().BytesIn) >= enough })
			// The first tick is partial, and the handler has read once too.
			if read, ticks := int64(e.Stats().BytesIn), int64(e.elapsed()/tick)+2; read > ticks*int64(tt.perTick) {
				t.Errorf("%d bytes were read in %d ticks, want at most %d in each", read, ticks, tt.perTick)
			}
		})
	}
}

func TestPeerThatSendsAllBeforeItReadsGetsItsResponse(t *testing.T) {
	t.Parallel()
	e := start(t, Options{Loops: 1})
	nc := dial(t, listen(t, e, closeAtOnce(make(chan *Conn, 1)).on).Addr())
	if _, err := nc.Write(make([]byte, 16<<20)); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(nc); string(got) != "bye" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

// Nothing would resume the conn in the new process.
func TestPacedConnIsNotPausedInASnapshot(t *testing.T) {
	e, conns := start(t, Options{Loops: 1}), make(chan *Conn, 1)
	keepSending(t, dial(t, listen(t, e, closeAtOnce(conns).on).Addr()))
	c := receive(t, "conn", conns)
	var k Kept
	testkit.Eventually(t, "the conn is paused", func() (paused bool) {
		turn(t, e.Loop(0), func() {
			paused = c.flags&flagPaused != 0
			k, _ = c.Keep()
		})
		return paused
	})
	state := k.State
	if k.Resume(); k.State != state {
		t.Error("the snapshot is paused")
	}
}

// A tunnel grants its peer credit for what has been delivered, so holding bytes back slows the client down.
func TestDiscardingIsPacedInATunnel(t *testing.T) {
	const size = 3 * connDiscardQuota
	l := start(t, Options{Loops: 1}).Loop(0)
	k, c := carry(t, l, 1000, pausingEcho.on)
	turn(t, l, func() {
		c.Close()
		for range size / (16 << 10) {
			k.x.Receive(make([]byte, 16<<10))
		}
		k.x.ReceiveEnd()
		if k.delivered != connDiscardQuota {
			t.Errorf("%d bytes were discarded at once", k.delivered)
		}
	})
	until(t, l, "the rest is discarded", func() bool { return k.delivered == size && k.released == "closed" })
}

// The reset waits for the linger time, and its conn is paused meanwhile for having used its quota.
func TestLoopGoesOnWhileAFloodWaitsForItsReset(t *testing.T) {
	e, conns := start(t, Options{Loops: 1}), make(chan *Conn, 1)
	ln := listen(t, e, func(c *Conn) Handler { return lingerer{closeAtOnce(conns).on(c), 10 * time.Second} })
	keepSending(t, dial(t, ln.Addr()))
	c, l := receive(t, "conn", conns), e.Loop(0)
	for range 3 {
		until(t, l, "the conn is paused", func() bool { return l.resetting[c] && c.flags&flagPaused != 0 })
		turn(t, l, c.touch)
	}
}
