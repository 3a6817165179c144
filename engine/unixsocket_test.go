//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// dialUnix dials path on the first loop, and returns a channel for the argument of Closed.
func dialUnix(t *testing.T, e *Engine, path string, h funcs) <-chan error {
	t.Helper()
	ended := make(chan error, 1)
	h.closed = func(_ *Conn, err error) { ended <- err }
	onLoop(t, e.Loop(0), func() { e.Loop(0).Dial(unixsock.Addr(path), patience, h.on) })
	return ended
}

func listenUnix(t *testing.T, path string) net.Listener {
	t.Helper()
	l := testkit.Must(net.Listen("unix", path))
	t.Cleanup(func() { l.Close() })
	return l
}

// The socket is dialed through a link, so the kernel knows the peer by another name than the dialer does.
func TestDialUnixSocket(t *testing.T) {
	t.Parallel()
	bound, link := testkit.SocketPath(t), testkit.SocketPath(t)
	l := listenUnix(t, bound)
	if err := os.Symlink(bound, link); err != nil {
		t.Fatal(err)
	}
	events := make(chan string, 4)
	ended := dialUnix(t, start(t, Options{Loops: 1}), link, funcs{
		connected: func(c *Conn) {
			events <- unixsock.Format(c.RemoteAddr())
			c.Write([]byte("question"))
			c.CloseWrite()
		},
		data: func(c *Conn, p []byte) { events <- string(p); c.Close() },
	})
	server := testkit.Must(l.Accept())
	server.SetDeadline(time.Now().Add(patience))
	if got, err := io.ReadAll(server); string(got) != "question" || err != nil {
		t.Errorf("the server read %q, %v", got, err)
	}
	io.WriteString(server, "answer")
	server.Close()
	for _, want := range []string{"unix:" + link, "answer"} {
		if got := receive(t, want, events); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if err := receive(t, "the end", ended); err != nil {
		t.Errorf("Closed(%v)", err)
	}
}

func TestDialUnixSocketFailures(t *testing.T) { // not parallel: another test's child process could keep the listener open
	stale, datagrams := testkit.SocketPath(t), testkit.SocketPath(t)
	l := listenUnix(t, stale).(*net.UnixListener)
	l.SetUnlinkOnClose(false)
	l.Close()
	defer testkit.Must(net.ListenPacket("unixgram", datagrams)).Close()
	e := start(t, Options{Loops: 1})
	for path, want := range map[string]error{testkit.SocketPath(t): unixsock.ErrMissing, stale: syscall.ECONNREFUSED, datagrams: unixsock.ErrNotStream} {
		if err := receive(t, "the failure", dialUnix(t, e, path, funcs{})); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
}

// Unlike a pipe, a Unix socket has no other socket behind it whose send timeout would end the wait.
func TestSendTimeoutEndsAUnixSocket(t *testing.T) {
	t.Parallel()
	path := testkit.SocketPath(t)
	listenUnix(t, path)
	e := start(t, Options{Loops: 1, SendTimeout: 100 * time.Millisecond})
	ended := dialUnix(t, e, path, funcs{connected: func(c *Conn) { c.Write(make([]byte, 2<<20)) }})
	if err := receive(t, "the timeout", ended); !errors.Is(err, ErrSendTimeout) {
		t.Errorf("got %v, want %v", err, ErrSendTimeout)
	}
}
