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

// dropInput makes a peer silent.
func dropInput(peer syscall.Conn) (err error) {
	dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	testkit.Must(peer.SyscallConn()).Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll)
	})
	return err
}

func TestSilenceIsNoticedAfterAnUpgradeAndAMove(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const conns = perTurn + 10 // a sweep takes more than one turn
	probe := silenceProbe{closed: make(chan error, conns)}
	e := start(t, Options{Loops: 2, Silence: probe})
	server := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	defer server.Close()
	for i := range conns {
		fd := testkit.Must(streamSocket(unix.AF_INET))
		err := new(Sources).Connect(fd, server.Addr().(*net.TCPAddr).AddrPort())
		if err != nil {
			t.Fatal(err)
		}
		peer := testkit.Must(server.AcceptTCP())
		defer peer.Close()
		peer.SetKeepAlive(false)
		if err := dropInput(peer); err != nil {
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

func TestSilenceIsNoticedOnAHalfClosedConn(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	nothing, halfClose := func(*Conn) {}, func(c *Conn) { c.CloseWrite() }
	write := func(c *Conn) { c.Write([]byte("request")) }
	for name, tt := range map[string]struct {
		before, after func(*Conn) // the silence begins
		peerEnds      bool
	}{
		"data and our FIN":           {before: write, after: func(c *Conn) { write(c); halfClose(c) }},
		"only our FIN":               {before: write, after: halfClose},
		"behind our FIN":             {before: halfClose, after: nothing},
		"data behind the peer's FIN": {before: write, after: write, peerEnds: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			probe := silenceProbe{closed: make(chan error, 1)}
			l := start(t, Options{Loops: 1, Silence: probe}).Loop(0)
			server := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
			defer server.Close()
			var c *Conn
			onLoop(t, l, func() {
				l.Dial(server.Addr().(*net.TCPAddr).AddrPort(), 0, func(dialed *Conn) Handler { c = dialed; return probe })
			})
			peer := testkit.Must(server.AcceptTCP())
			defer peer.Close()
			peer.SetKeepAlive(false)
			if tt.peerEnds {
				peer.CloseWrite()
			}
			turn(t, l, func() { tt.before(c) })
			until(t, l, "all is acknowledged", func() bool { return c.flags&flagConnecting == 0 && c.Pending()+sysUnacked(int(c.fd)) == 0 })
			if err := dropInput(peer); err != nil {
				t.Skipf("needs socket filters: %v", err)
			}
			onLoop(t, l, func() { tt.after(c) })
			if err := receive(t, "Closed", probe.closed); !errors.Is(err, syscall.ETIMEDOUT) {
				t.Error(err)
			}
		})
	}
}
