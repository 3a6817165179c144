package engine

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

func segmentsReceived(t *testing.T, c *net.TCPConn) (n uint32) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			n = info.Segs_in
		}
	})
	return n
}

func TestLastBytesShareAPacketWithTheFIN(t *testing.T) {
	e := start(t, Options{Loops: 1})
	for name, end := range map[string]func(*Conn){"Close": (*Conn).Close, "CloseFast": (*Conn).CloseFast, "CloseWrite": func(c *Conn) { c.CloseWrite() }} {
		addr := listen(t, e, func(c *Conn) Handler {
			c.Write([]byte("bye"))
			end(c)
			return new(funcs).on(c)
		}).Addr()
		var counts []uint32
		for len(counts) == 0 || counts[len(counts)-1] > 2 { // the SYN-ACK and one more, unless the kernel has retransmitted
			if len(counts) == 20 {
				t.Fatalf("%s: the clients received %v segments", name, counts)
			}
			c := dial(t, addr)
			if got, err := io.ReadAll(c); string(got) != "bye" || err != nil {
				t.Fatalf("%s: read %q, %v", name, got, err)
			}
			counts = append(counts, segmentsReceived(t, c))
		}
	}
}

// The input arrives between the read of the request and the close, so the kernel has it and the engine does not know.
func TestUnreadInputDoesNotCostTheResponse(t *testing.T) {
	for _, size := range []int{1, minSegment, minSegment + 1, chunkMax, 8 * chunkMax} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			e, response := start(t, Options{Loops: 1}), pattern(size)
			clients := make(chan net.Conn, 1)
			server := &funcs{data: func(c *Conn, _ []byte) {
				_, _ = (<-clients).Write([]byte("more"))
				c.Write(response)
				c.CloseFast()
			}}
			c := dial(t, listen(t, e, server.on).Addr())
			clients <- c
			_, _ = c.Write([]byte("request"))
			if got, err := io.ReadAll(c); !bytes.Equal(got, response) {
				t.Errorf("read %d of %d bytes: %v", len(got), size, err)
			}
		})
	}
}

// More clients wait than fit into a batch or into the arrivals, and no later event would rescue one that is overlooked.
func TestQueuedClientsAreAllAcceptedWithTheirAddresses(t *testing.T) {
	e := start(t, Options{Loops: 1})
	server := &funcs{data: func(c *Conn, _ []byte) { c.Write([]byte(c.RemoteAddr().String())) }}
	addr := listen(t, e, server.on).Addr()
	var clients []*net.TCPConn
	for _, n := range []int{1, acceptBatch - 1, acceptBatch, acceptBatch + 1, 2*acceptBatch - 1} {
		e.Park(func() {
			for range n {
				clients = append(clients, dial(t, addr))
			}
		})
		for _, c := range clients {
			_, _ = c.Write([]byte("?"))
			wantRead(t, c, []byte(netip.MustParseAddrPort(c.LocalAddr().String()).String()))
		}
	}
}
