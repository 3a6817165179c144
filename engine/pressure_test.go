//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/memory"
)

// A fakeMemory is a limit of which each socket uses connBytes, and something else the rest.
type fakeMemory struct {
	limit int64
	other atomic.Int64
}

func (m *fakeMemory) read(sockets int) (memory.Usage, error) {
	used := m.other.Load() + int64(sockets)*connBytes
	return memory.Usage{Source: memory.ControlGroup, Limit: m.limit, Used: used, Own: used}, nil
}

func listenWith(t *testing.T, e *Engine, o ListenOptions) netip.AddrPort {
	t.Helper()
	ln, err := e.Listen(anyPort, o)
	if err != nil {
		t.Fatal(err)
	}
	return ln.Addr()
}

func TestMemoryBoundsConns(t *testing.T) {
	t.Parallel()
	const stay, accepted = 240, 280 // a reserve of a quarter, half of which may be used
	m, log := &fakeMemory{limit: 320 * connBytes}, new(testkit.Log)
	e := start(t, Options{Loops: 1, Logger: log.Logger(), readMemory: m.read})
	addr := listenWith(t, e, ListenOptions{Open: echoSend.on})

	first, _ := flood(t, addr, stay-1)
	if len(first) != stay-1 || !e.HasRoom(0) {
		t.Fatalf("%d of %d are served; room for another: %v", len(first), stay-1, e.HasRoom(0))
	}
	more, refused := flood(t, addr, 2*stay)
	if n := len(first) + len(more); n < accepted-1 || n > accepted+minSpare || refused == 0 || !e.Full(0) || e.HasRoom(0) {
		t.Errorf("%d are served, want %d; %d are refused; full: %v", n, accepted, refused, e.Full(0))
	}
	testkit.Eventually(t, "the state is full", func() bool { return e.Memory().Full })

	for _, c := range append(more, first[:stay/2]...) {
		_ = c.Close()
	}
	testkit.Eventually(t, "there is room again", func() bool { return e.HasRoom(0) && !e.Memory().Full })
	for _, line := range []string{"memory is full", "memory limit reached", "memory is available again"} {
		testkit.Eventually(t, "the log says: "+line, func() bool { return strings.Contains(log.String(), line) })
	}
	for _, c := range first[stay/2:] {
		_ = c.Close()
	}
}

func TestPressureWithoutConnsMakesFull(t *testing.T) {
	t.Parallel()
	m := &fakeMemory{limit: 100 << 20}
	m.other.Store(70 << 20)
	e := start(t, Options{Loops: 1, readMemory: m.read})
	if !e.HasRoom(0) {
		t.Fatal("no room at 70 %")
	}
	m.other.Store(85 << 20)
	testkit.Eventually(t, "full at 85 %", func() bool { return e.Full(0) })
	m.other.Store(95 << 20)
	testkit.Eventually(t, "the sample at 95 %", func() bool { return e.Memory().Used >= 95<<20 })
	served, _ := flood(t, listenWith(t, e, ListenOptions{Open: echoSend.on}), 2*minSpare)
	if len(served) != minSpare {
		t.Errorf("%d conns are accepted to be sent elsewhere, want %d", len(served), minSpare)
	}
	for _, c := range served {
		_ = c.Close()
	}
	m.other.Store(70 << 20)
	testkit.Eventually(t, "room at 70 %", func() bool { return e.HasRoom(0) })
}

// Buffers can use up the reserve between two samples. New clients must still get a response.
func TestSuddenPressureLeavesSpareConns(t *testing.T) {
	t.Parallel()
	m := &fakeMemory{limit: 100 << 20}
	e := start(t, Options{Loops: 1, readMemory: m.read})
	addr := listenWith(t, e, ListenOptions{Open: echoSend.on})
	held, _ := flood(t, addr, 2*minSpare)
	m.other.Store(95 << 20)
	testkit.Eventually(t, "the sample at 95 %", func() bool { return e.Memory().Used >= 95<<20 })
	served, _ := flood(t, addr, 2*minSpare)
	if len(served) != minSpare {
		t.Errorf("%d conns are accepted to be sent elsewhere, want %d", len(served), minSpare)
	}
	for _, c := range append(held, served...) {
		_ = c.Close()
	}
}

func TestHandshakesWaitForMemory(t *testing.T) {
	t.Parallel()
	m := &fakeMemory{limit: 200 * connBytes} // too little for more than minHandshakes
	e := start(t, Options{Loops: 1, readMemory: m.read})
	cert, _ := selfSigned(t)
	shaker := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{Timeout: time.Hour})
	addr := listenWith(t, e, ListenOptions{Kind: "tls", Open: shaker.Open(func(*TLS) Handler { return nil })})
	var stalled []net.Conn
	for range 3 * minHandshakes {
		stalled = append(stalled, sendHello(t, addr, &tls.Config{ServerName: "localhost"}))
	}
	testkit.Eventually(t, "the others wait", func() bool {
		return e.running.Load() == minHandshakes && shaker.Queue().Waiting == 2*minHandshakes
	})
	served, _ := flood(t, listenWith(t, e, ListenOptions{Open: echoSend.on}), 1)
	if n := e.running.Load(); n != minHandshakes || len(served) != 1 {
		t.Errorf("%d handshakes run, want %d; %d plain clients are served, want 1", n, minHandshakes, len(served))
	}
	var clients sync.WaitGroup
	for _, c := range stalled {
		clients.Go(func() {
			defer c.Close()
			if _, err := c.Read(make([]byte, 1)); err != nil {
				t.Errorf("a client did not get its turn: %v", err)
			}
		})
	}
	clients.Wait()
}

func TestSendQueuesLeaveMemory(t *testing.T) {
	t.Parallel()
	m := &fakeMemory{limit: 100 << 20}
	m.other.Store(88 << 20)
	e := start(t, Options{Loops: 1, MaxPending: 25 << 20, readMemory: m.read})
	closed := make(chan error, 1)
	ln := listen(t, e, func(c *Conn) Handler {
		smallBuffers(c)
		return (&funcs{
			data:   func(c *Conn, _ []byte) { c.Send(pattern(12 << 20)) },
			closed: func(_ *Conn, err error) { closed <- err },
		}).on(c)
	})
	_, _ = dial(t, ln.Addr()).Write([]byte("go"))
	if err := receive(t, "Closed", closed); !errors.Is(err, ErrMaxPending) {
		t.Errorf("Closed(%v), want ErrMaxPending", err)
	}
}

// Not parallel: it sets the runtime's limit.
func TestLimitsFollowTheMemoryBudget(t *testing.T) {
	var limit atomic.Int64
	limit.Store(10 << 30)
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(8 << 30))
	e := start(t, Options{Loops: 1, readMemory: func(int) (memory.Usage, error) {
		now := limit.Load()
		return memory.Usage{Source: memory.GoRuntime, Limit: now, Budget: now / 5 * 4}, nil
	}})
	for _, gigabytes := range []int64{20, 5, 10} {
		limit.Store(gigabytes << 30)
		e.limits.watcher.wake()
		budget := gigabytes << 30 / 5 * 4
		testkit.Eventually(t, "the send queues and the runtime follow", func() bool {
			return e.limits.pending.Load() == budget/4 && e.RuntimeLimit() == budget && debug.SetMemoryLimit(-1) == budget
		})
	}
	if err := e.Stop(t.Context()); err != nil { // before the limit is restored
		t.Error(err)
	}
}

func TestSetMaxConns(t *testing.T) {
	t.Parallel()
	e := start(t, Options{Loops: 1, MaxConns: 2, Spare: -1})
	addr := listenWith(t, e, ListenOptions{Open: echoSend.on})
	first, _ := flood(t, addr, 4)
	e.SetMaxConns(5)
	second, _ := flood(t, addr, 4)
	if len(first) != 2 || len(second) != 3 {
		t.Fatalf("%d are served of 2, then %d more of 5", len(first), len(second))
	}
	e.SetMaxConns(1)
	if !e.Full(0) || e.Sockets() != 5 {
		t.Errorf("after lowering: full: %v, with %d sockets", e.Full(0), e.Sockets())
	}
	e.SetMaxConns(0)
	if !e.HasRoom(0) || e.MaxConns() < 100 {
		t.Errorf("the default is %d", e.MaxConns())
	}
	for _, c := range append(first, second...) {
		_ = c.Close()
	}
}
