package engine

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A silenceProbe is a policy that ends silent conns at once, and a handler that reports their end.
type silenceProbe struct {
	leftOver
	closed chan error
}

func (silenceProbe) Watches(netip.AddrPort) bool                    { return true }
func (silenceProbe) OnSilence(netip.AddrPort) (time.Duration, bool) { return time.Second, false }
func (p silenceProbe) Closed(err error)                             { p.closed <- err }

func TestSilenceIsNoticedAfterAnUpgradeAndAMove(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const conns = perTurn + 10 // a sweep takes more than one turn
	probe := silenceProbe{closed: make(chan error, conns)}
	e := start(t, Options{Loops: 2, Silence: probe})
	server := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	defer server.Close()
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	for i := range conns {
		fd := testkit.Must(streamSocket(unix.AF_INET))
		err := new(Sources).Connect(fd, server.Addr().(*net.TCPAddr).AddrPort())
		if err != nil {
			t.Fatal(err)
		}
		peer := testkit.Must(server.AcceptTCP())
		defer peer.Close()
		peer.SetKeepAlive(false)
		testkit.Must(peer.SyscallConn()).Control(func(fd uintptr) {
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
		})
		if err != nil {
			sysClose(fd)
			t.Skipf("needs socket filters: %v", err)
		}
		e.Loop(0).Post(func() {
			var inherited *Conn
			e.Loop(0).Continue(&Kept{FD: fd}, nil, func(c *Conn) Handler { inherited = c; return probe })
			if i == 0 {
				inherited.Move(e.Loop(1), nil)
			}
		})
	}
	testkit.Eventually(t, "the end of all conns", func() bool { return len(probe.closed) == conns })
	for range conns {
		if err := <-probe.closed; !errors.Is(err, syscall.ETIMEDOUT) {
			t.Fatal(err)
		}
	}
}
