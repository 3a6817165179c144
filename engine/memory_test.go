//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// rawDial connects without putting anything on our heap.
func rawDial(t *testing.T, addr netip.AddrPort) int {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Connect(fd, &unix.SockaddrInet4{Addr: addr.Addr().As4(), Port: int(addr.Port())}); err != nil {
		t.Fatal(err)
	}
	return fd
}

func heapInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// An idle conn with a timer costs its 64 bytes and 8 in the table; opening and closing
// many leaves nothing.
func TestIdleConnMemory(t *testing.T) {
	testkit.Slow(t)
	const conns, budget = 1000, 112
	if soft, _ := fileLimits(); soft < 3*conns {
		t.Skipf("RLIMIT_NOFILE is %d", soft)
	}
	e := start(t, Options{Loops: 1, MaxConns: 2 * conns})
	shared := &funcs{}
	ln := listen(t, e, func(c *Conn) Handler { c.SetTimeout(1 << 40); return shared })
	open := func() (fds []int) {
		for range conns {
			fds = append(fds, rawDial(t, ln.Addr()))
		}
		testkit.Eventually(t, "conns", func() bool { return e.Stats().Conns == conns })
		return fds
	}
	reset := func(fds []int) {
		for _, fd := range fds {
			_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
			unix.Close(fd)
		}
		testkit.Eventually(t, "no conns", func() bool { return e.Stats().Conns == 0 })
	}
	reset(open())
	before := heapInUse()
	fds := open()
	if n := (heapInUse() - before) / conns; n > budget {
		t.Errorf("%d bytes per idle conn, budget %d", n, budget)
	} else {
		t.Logf("%d bytes per idle conn", n)
	}
	reset(fds)
	for range 3 {
		reset(open())
	}
	if n := heapInUse() - before; n > 64<<10 {
		t.Errorf("%d bytes more after %d conns came and went", n, 4*conns)
	}
}

// An idle conn with TLS 1.3 costs its secrets more, once its keys have been dropped.
func TestIdleTLSMemory(t *testing.T) {
	testkit.Slow(t)
	const conns, budget = 500, 306 // 450 without a WebSocket (128) and its place in a list (16)
	e := start(t, Options{Loops: 1, MaxConns: 2 * conns})
	cert, pool := selfSigned(t)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	shared := &funcs{}
	ln := listen(t, e, h.Open(func(c *TLS) Handler { c.Write([]byte("hello")); return shared }))
	fds := make([]int, 0, 2*conns)
	defer func() {
		for _, fd := range fds {
			unix.Close(fd)
		}
	}()
	open := func(n int) {
		for range n {
			fds = append(fds, idleTLS(t, ln.Addr(), &tls.Config{RootCAs: pool, ServerName: "localhost"}))
		}
		testkit.Eventually(t, "idle conns", func() (idle bool) {
			e.Advance(keysIdle)
			onLoop(t, e.Loop(0), func() { idle = len(e.Loop(0).keys) == 0 && e.Loop(0).newcomers.keys == [newcomerKeys]*keys{} })
			return idle
		})
	}
	open(100)
	before := heapInUse()
	open(conns)
	if n := (heapInUse() - before) / conns; n > budget {
		t.Errorf("%d bytes per idle conn, budget %d", n, budget)
	} else {
		t.Logf("%d bytes per idle conn", n)
	}
}

// idleTLS connects and shakes hands, and leaves only the socket: nothing stays on our heap.
func idleTLS(t *testing.T, addr netip.AddrPort, config *tls.Config) (fd int) {
	t.Helper()
	nc, err := net.Dial("tcp", addr.String())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	wantRead(t, tls.Client(nc, config), []byte("hello"))
	raw, err := nc.(*net.TCPConn).SyscallConn()
	if err == nil {
		err = errors.Join(raw.Control(func(s uintptr) { fd, err = unix.Dup(int(s)) }), err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fd
}
