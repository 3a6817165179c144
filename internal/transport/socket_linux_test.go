package transport

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A socketTransport is a transport with nothing but a socket.
type socketTransport struct {
	Transport
	conn *net.TCPConn
}

func (s socketTransport) Control(fn func(fd int) error) (err error) {
	raw, _ := s.conn.SyscallConn()
	_ = raw.Control(func(fd uintptr) { err = fn(int(fd)) })
	return err
}

func connectedSockets(t *testing.T) (own socketTransport, peer net.Conn) {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if peer, err = new(net.Dialer).DialContext(t.Context(), "tcp4", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if own.conn, err = l.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { own.conn.Close(); peer.Close() })
	return own, peer
}

func awaitSocket(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the socket never reports %s", what)
		}
	}
}

func TestUnreadBytesAreSeen(t *testing.T) {
	own, peer := connectedSockets(t)
	peer.Write(make([]byte, 1000))
	awaitSocket(t, "its unread bytes", func() bool { return UnreadBytes(own) == 1000 })
}

func TestSilenceCountsOnlyAfterADrop(t *testing.T) {
	own, peer := connectedSockets(t)
	time.Sleep(20 * time.Millisecond)
	if d := SilenceAfterDrops(own); d != 0 {
		t.Fatalf("a silence of %v without a drop", d)
	}
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	if err := own.Control(func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	}); err != nil {
		t.Fatal(err)
	}
	peer.Write([]byte("dropped"))
	awaitSocket(t, "a silence", func() bool { return SilenceAfterDrops(own) > 0 })
}
