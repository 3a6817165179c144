//go:build linux

package proxy

import (
	"bytes"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// sendAndReset resets the socket once its peer has received all of p.
func sendAndReset(c net.Conn, socket *net.TCPConn, p []byte) {
	_, _ = c.Write(p)
	raw, _ := socket.SyscallConn()
	harness.Holds(harness.Patience, func() bool {
		unacked := 0
		_ = raw.Control(func(fd uintptr) { unacked, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
		return unacked == 0
	})
	_ = socket.SetLinger(0)
	_ = socket.Close()
}

// wantReset reads slowly, so that the gateways still hold data when the reset reaches them.
func wantReset(t *testing.T, c net.Conn, want []byte) {
	t.Helper()
	_ = c.SetReadDeadline(harness.Deadline())
	var got bytes.Buffer
	var err error
	for ; err == nil; time.Sleep(5 * time.Millisecond) {
		_, err = io.CopyN(&got, c, 32<<10)
	}
	if isWhole := bytes.Equal(got.Bytes(), want); !isWhole || !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%sgot %d of %d bytes and %v, want a reset", integrity.MarkIf(!isWhole), got.Len(), len(want), err)
	}
}

// A megabyte is spliced between plain sockets.
func TestResetIsPassedOnBehindItsData(t *testing.T) {
	t.Parallel()
	g, message := scenario.NewTLSGatehouse(t), scenario.Megabyte()
	accepted := make(chan *net.TCPConn, 1)
	back := "tcp://" + harness.NewServer(t, g.Behind, func(c net.Conn) {
		defer c.Close()
		if _, err := c.Read(make([]byte, 1)); err == nil { // health checks say nothing
			accepted <- c.(*net.TCPConn)
			<-t.Context().Done()
		}
	}).Addr
	list := g.Offer("to tcp", "tcp", scenario.Connecting("proxy", back))
	list = append(list, g.Offer("to ssl", "tcp", scenario.Connecting("proxy", "ssl://"+list[1].Addr))[0],
		g.Offer("with a rate", "tcp", scenario.Connecting("proxy", back)+harness.Options("kz:client.byte.rate", "1000M"))[0],
		g.Offer("by a tunnel", "tcp", g.ByTunnel("proxy", "tcp://office:1", back))[0],
		g.Offer("by a socks tunnel", "tcp", g.BySocksTunnel("tcp://office:2", back))[0])
	g.Start("kz:kernel.buffer", "128k")
	for _, e := range list {
		for _, who := range []string{"client", "backend"} {
			t.Run(e.Name+"/"+who, func(t *testing.T) {
				c, socket := e.Dial(t, scenario.ReadPace{Buffer: 64 << 10})
				mustSend(t, c, "!")
				select {
				case backend := <-accepted:
					if who == "client" {
						go sendAndReset(c, socket, message)
						wantReset(t, backend, message)
					} else {
						go sendAndReset(backend, backend, message)
						wantReset(t, c, message)
					}
				case <-time.After(harness.Patience):
					t.Fatal("the backend is not reached")
				}
			})
		}
	}
}
