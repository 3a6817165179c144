package engine

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// An idleProbe is the handler of a conn that is idle until a test says otherwise.
type idleProbe struct {
	silenceProbe
	isInUse atomic.Bool
}

func (p *idleProbe) IsIdle() bool { return !p.isInUse.Load() }

// A followerRig has an idle conn to one server on each of its loops. The watch of the first loop is the leader.
type followerRig struct {
	engine *Engine
	closed chan error
	probes [4]idleProbe
	conns  [4]*Conn
	peers  [4]*net.TCPConn
}

func newFollowerRig(t *testing.T) *followerRig {
	r := new(followerRig)
	r.closed = make(chan error, len(r.conns))
	r.engine = start(t, Options{Loops: len(r.conns), Silence: silenceProbe{}})
	server := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	t.Cleanup(func() { server.Close() })
	addr := server.Addr().(*net.TCPAddr).AddrPort()
	for i, l := range r.engine.loop {
		r.probes[i].closed = r.closed
		onLoop(t, l, func() { l.Dial(addr, 0, func(c *Conn) Handler { r.conns[i] = c; return &r.probes[i] }) })
		r.peers[i] = testkit.Must(server.AcceptTCP())
		t.Cleanup(func() { r.peers[i].Close() })
		r.peers[i].SetKeepAlive(false)
		if i == 0 {
			until(t, l, "an acknowledged probe", func() bool { return r.engine.SilentFor(addr) < stalledAfter })
		}
	}
	for _, l := range r.engine.loop[1:] {
		until(t, l, "a follower", func() bool { return l.servers[addr].isFollower })
	}
	return r
}

// expectSilence makes the peers of those loops silent, and waits for the end of their conns.
func (r *followerRig) expectSilence(t *testing.T, loops ...int) {
	t.Helper()
	for _, i := range loops {
		if err := dropInput(r.peers[i]); err != nil {
			t.Skipf("needs socket filters: %v", err)
		}
	}
	for range loops {
		if err := receive(t, "Closed", r.closed); !errors.Is(err, syscall.ETIMEDOUT) {
			t.Error(err)
		}
	}
}

func TestOnlyOneLoopProbesIdleConns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for i, c := range newFollowerRig(t).conns {
		until(t, c.Loop(), "probes on the first loop only", func() bool {
			idle := testkit.Must(unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE))
			return (idle == 1) == (i == 0)
		})
	}
}

func TestFollowersNoticeASilentServer(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newFollowerRig(t)
	r.expectSilence(t, 0, 1, 2, 3)
	testkit.Eventually(t, "the end of all watches", func() bool {
		r.engine.servers.mu.Lock()
		defer r.engine.servers.mu.Unlock()
		return len(r.engine.servers.byAddr) == 0
	})
}

func TestFollowersReplaceALeaderWithoutConns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newFollowerRig(t)
	onLoop(t, r.engine.Loop(0), r.conns[0].Abort)
	receive(t, "Closed", r.closed)
	r.expectSilence(t, 1, 2, 3)
}

// One address may stand for several hosts, so the leader's conn can work while another is lost.
func TestConnInUseDoesNotRelyOnTheLeader(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newFollowerRig(t)
	r.probes[2].isInUse.Store(true)
	r.expectSilence(t, 2)
}

func TestFollowersOutliveALeaderThatAloneIsSilent(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newFollowerRig(t)
	r.expectSilence(t, 0)
	for _, c := range r.conns[1:] {
		until(t, c.Loop(), "the end of the suspicion", func() bool {
			for _, w := range c.Loop().servers {
				return w.sentinel == c && !w.alerted && !w.needed
			}
			return false
		})
	}
}

// Only the first loop gets acknowledgments, since the server drops the SYNs of the second.
func TestLateLoopDoesNotMakeAServerSilent(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	e := start(t, Options{Loops: 2, Silence: silenceProbe{}})
	var config net.ListenConfig
	config.SetMultipathTCP(false) // such a socket takes no filter
	server := testkit.Must(config.Listen(t.Context(), "tcp", "127.0.0.1:0")).(*net.TCPListener)
	defer server.Close()
	addr, probe := server.Addr().(*net.TCPAddr).AddrPort(), silenceProbe{closed: make(chan error, 2)}
	dial := func(l *Loop) { onLoop(t, l, func() { l.Dial(addr, 0, func(*Conn) Handler { return probe }) }) }
	late, dialing := e.Loop(0), e.Loop(1)
	dial(late)
	defer testkit.Must(server.Accept()).Close()
	if err := dropInput(server); err != nil {
		t.Skipf("needs socket filters: %v", err)
	}
	dial(dialing)
	until(t, late, "an acknowledged probe", func() bool { return e.SilentFor(addr) < stalledAfter })
	onLoop(t, late, func() {
		time.Sleep(4 * time.Second)
		if silent := e.SilentFor(addr); silent >= 3*time.Second {
			t.Errorf("the server counts as silent for %v", silent)
		}
	})
}
