package engine

import (
	"errors"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The socket is an abstract one, which only Linux has.
func TestDialUnixSocketWithAFullQueue(t *testing.T) {
	t.Parallel()
	name := "@" + testkit.SocketPath(t)
	fd := testkit.Must(streamSocket(unix.AF_UNIX))
	defer unix.Close(fd)
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrUnix{Name: name}), unix.Listen(fd, 1)); err != nil {
		t.Fatal(err)
	}
	e := start(t, Options{Loops: 1})
	dial := func() error {
		connected := make(chan struct{})
		select {
		case err := <-dialUnix(t, e, name, funcs{connected: func(*Conn) { close(connected) }}):
			return err
		case <-connected:
			return nil
		}
	}
	var err error
	for i := 0; i < 8 && err == nil; i++ {
		err = dial()
	}
	if !errors.Is(err, ErrQueueFull) || errors.Is(err, syscall.EAGAIN) {
		t.Fatalf("got %v, want %v without EAGAIN", err, ErrQueueFull)
	}
	accepted, _, err := unix.Accept(fd)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(accepted)
	if err := dial(); err != nil {
		t.Errorf("with room in the queue: %v", err)
	}
}
