package datagrams

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A sequence is a client that sends numbered datagrams, and a service that requires them in order. The service makes
// the client send, so their speeds have the same ratio on any machine.
type sequence struct {
	conn           *net.UDPConn
	size           int // of a datagram
	sent, received int
}

func (s *sequence) send(n, total int) {
	for ; n > 0 && s.sent < total; n-- {
		testkit.Must(fmt.Fprintf(s.conn, "%*d", s.size, s.sent))
		s.sent++
	}
}

func (s *sequence) check(t *testing.T, p []byte) {
	if got := strings.TrimSpace(string(p)); (got != strconv.Itoa(s.received) || len(p) != s.size) && !t.Failed() {
		t.Errorf(integrity.Marker+"got number %s with %d bytes, want number %d", got, len(p), s.received)
	}
	s.received++
}

// A client sends three times as fast as its datagrams are forwarded, until eight times the kernel's buffer is waiting.
func TestBurstOutgrowsTheKernelsBuffer(t *testing.T) {
	const total, linuxDefault = 3000, 212992
	r, s := newRig(t, 1), &sequence{size: 1400}
	if err := unix.SetsockoptInt(r.Conn.FD(), unix.SOL_SOCKET, unix.SO_RCVBUF, linuxDefault); err != nil {
		t.Fatal(err)
	}
	_, s.conn = r.connect(0, func(p []byte) {
		s.check(t, p)
		s.send(3, total)
	})
	r.settled(func() { s.send(1, total) })
	r.await("the end of the burst", func() bool { return s.received == total || t.Failed() })
}

// Datagrams take the direct path, the inbox and the queue of a pause in turn, while the socket is held and resumed.
func TestOrderHoldsOnEveryLoop(t *testing.T) {
	const loops, total, window = 3, 1500, 40
	r := newRig(t, loops)
	var all [2 * loops]sequence
	for i := range all {
		s := &all[i]
		var c *Client
		s.size = 8
		c, s.conn = r.connect(i, func(p []byte) {
			s.check(t, p)
			s.send(1, total)
			if s.received%97 == 0 {
				c.Pause()
				c.w.Loop.Post(c.Resume)
			}
		})
	}
	r.settled(func() {
		for i := range all {
			all[i].send(window, total)
		}
	})
	r.await("all datagrams", func() bool {
		r.Hold()()
		received := 0
		for _, s := range all {
			received += s.received
		}
		return received == len(all)*total || t.Failed()
	})
	r.settled(func() {
		if n := r.queued.Load(); n != 0 {
			t.Errorf("%d bytes still count as queued", n)
		}
	})
}

type tcpEcho struct {
	session.Ignore
	conn *engine.Conn
}

func (e tcpEcho) Data(p []byte) { e.conn.Write(p) }

// Each datagram of the flood causes two more, so the socket is never empty.
func TestFloodLeavesTimeForOthers(t *testing.T) {
	const longestTurn = directPerTurn + session.PerTurn
	r := newRig(t, 1)
	var flooder *net.UDPConn
	flooded, isOver := 0, false
	_, flooder = r.connect(0, func([]byte) {
		if flooded++; !isOver && flooded < 1e6 {
			testkit.Must(flooder.Write(nil))
			testkit.Must(flooder.Write(nil))
		}
	})
	var quiet *Client
	quiet, udpClient := r.connect(0, func(p []byte) { quiet.Send(p) })
	open := func(c *engine.Conn) engine.Handler { return tcpEcho{conn: c} }
	listener := testkit.Must(r.Engine.Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: open}))
	tcpClient := testkit.Must(net.Dial("tcp", listener.Addr().String()))
	defer tcpClient.Close()

	before, most := 0, 0
	var eachPoll func()
	eachPoll = func() {
		if before, most = flooded, max(most, flooded-before); !isOver {
			r.reader.loop.Post(eachPoll)
		}
	}
	r.reader.loop.Post(eachPoll)
	testkit.Must(flooder.Write(nil))
	r.await("the flood", func() bool { return flooded > 4*longestTurn })
	for _, c := range []net.Conn{tcpClient, udpClient} {
		_ = c.SetDeadline(time.Now().Add(testkit.Patience))
		testkit.Must(c.Write([]byte("ping")))
		if _, err := io.ReadFull(c, make([]byte, 4)); err != nil {
			t.Errorf("%s: %v", c.LocalAddr().Network(), err)
		}
	}
	r.Engine.Park(func() {
		if isOver = true; most > longestTurn+directPerTurn {
			t.Errorf("%d datagrams between two polls, want at most %d", most, longestTurn+directPerTurn)
		}
	})
}

func TestPanicCostsOneDatagram(t *testing.T) {
	for offset := range 2 {
		r, got := newRig(t, 2), ""
		_, conn := r.connect(offset, func(p []byte) {
			if string(p) == "!" {
				panic("in a service")
			}
			got += string(p)
		})
		r.settled(func() {
			for _, datagram := range []string{"a", "!", "b"} {
				testkit.Must(conn.Write([]byte(datagram)))
			}
		})
		r.await("the datagram behind the panic", func() bool { return got == "ab" })
	}
}

// A snapshot has no inbox. So what has been read must be forwarded before it, and the rest must stay in the kernel.
func TestHeldSocketIsReadyForASnapshot(t *testing.T) {
	const queued = 30_000 // more than a hundred turns' share
	r, received := newRig(t, 2), 0
	c, conn := r.connect(1, func([]byte) { received++ })
	resume := r.Hold()
	r.settled(func() {
		testkit.Must(conn.Write(nil))
		for range queued {
			r.received(nil, c.flow(), false)
		}
	})
	r.settled(func() {
		if received != queued {
			t.Errorf("%d datagrams are forwarded, want %d", received, queued)
		}
	})
	resume()
	r.await("the datagram in the kernel", func() bool { return received == queued+1 })
}

// The reply to a client that has gone causes an ICMP error, which must not disturb the shared socket.
func TestClientThatHasGone(t *testing.T) {
	r, received := newRig(t, 1), 0
	gone, conn := r.connect(0, nil)
	_, other := r.connect(0, func([]byte) {
		gone.Send([]byte("anybody?"))
		received++
	})
	conn.Close()
	for range 3 {
		testkit.Must(other.Write(nil))
	}
	r.await("the other client's datagrams", func() bool { return received == 3 })
	r.settled(func() {
		if r.log.Len() > 0 || r.Counts.dropped.Load() > 0 {
			t.Errorf("%d datagrams dropped; the log has:\n%s", r.Counts.dropped.Load(), r.log.String())
		}
	})
}
