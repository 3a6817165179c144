package engine

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var _ = []interface{ Unanswered() time.Duration }{(*Conn)(nil), (*TLS)(nil)}

func TestUnansweredCountsOnlyWhileRetransmissionsFail(t *testing.T) {
	t.Parallel()
	server := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	defer server.Close()
	fd := testkit.Must(streamSocket(unix.AF_INET))
	defer sysClose(fd)
	err := new(Sources).Connect(fd, server.Addr().(*net.TCPAddr).AddrPort())
	if err != nil {
		t.Fatal(err)
	}
	peer := testkit.Must(server.AcceptTCP())
	defer peer.Close()
	control := testkit.Must(peer.SyscallConn()).Control
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	})
	if err != nil {
		t.Skipf("needs socket filters: %v", err)
	}
	c := &Conn{fd: int32(fd)}
	if got := c.Unanswered(); got != 0 {
		t.Errorf("an idle peer is unanswered for %v", got)
	}
	testkit.Must(unix.Write(fd, []byte("lost")))
	testkit.Eventually(t, "a failed retransmission", func() bool { return c.Unanswered() > 0 })
	control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
	testkit.Eventually(t, "an acknowledgement", func() bool { return c.Unanswered() == 0 })
}
