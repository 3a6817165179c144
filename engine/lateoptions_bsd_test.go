//go:build darwin || freebsd

package engine

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The client half-closes and never reads. The response and our FIN then wait in the kernel, so the send timeout has to
// reset a socket whose directions are both shut down.
func TestSendTimeoutResetsAfterBothShutdowns(t *testing.T) {
	const receiveBuffer, responseBytes = 2 << 10, 48 << 10 // the response fits our send buffer, but not the client's window
	e := start(t, Options{Loops: 1, SendTimeout: 5 * time.Second})
	responded, closed := make(chan struct{}, 1), make(chan error, 1)
	server := &funcs{
		eof: func(c *Conn) {
			c.Send(make([]byte, responseBytes))
			c.Close()
			responded <- struct{}{}
		},
		closed: func(_ *Conn, err error) { closed <- err },
	}
	dialer := net.Dialer{Timeout: patience, Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBuffer) })
	}}
	client, err := dialer.Dial("tcp", listen(t, e, server.on).Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	_ = client.SetDeadline(time.Now().Add(patience))
	if err := client.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}

	receive(t, "the response", responded)
	if err := receiveLater(t, e, "the send timeout", closed); !errors.Is(err, ErrSendTimeout) {
		t.Fatalf("Closed got %v, want ErrSendTimeout", err)
	}
	if n, err := io.Copy(io.Discard, client); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the client read %d bytes and got %v, want a reset", n, err)
	}
}
