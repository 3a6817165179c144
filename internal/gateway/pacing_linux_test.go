package gateway

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A narrowBackend has a listen queue of two connections, and accepts one for each token.
type narrowBackend struct {
	net.Listener
	t      *testing.T
	tokens chan struct{}
	heard  atomic.Int64 // connections on which it has received a client's request or data
}

func (c *wayCell) listenNarrow() (b *narrowBackend, authority string) {
	network, at := "tcp", localAddr(c.t)
	if authority = at; c.way.socket {
		network, at = "unix", testkit.SocketPath(c.t)
		authority = "unix:" + at + ":"
	}
	var config net.ListenConfig
	config.SetMultipathTCP(false) // such a socket takes no filter
	b = &narrowBackend{Listener: testkit.Must(config.Listen(c.t.Context(), network, at)), t: c.t, tokens: make(chan struct{})}
	b.control(func(fd int) error { return unix.Listen(fd, 1) })
	handle(c.t, b, func(conn net.Conn) {
		defer context.AfterFunc(c.t.Context(), func() { conn.Close() })() // a filter may keep the gateway's close from it
		backend := *c.backend
		backend.onClient = func() { b.heard.Add(1) }
		backend.serve(conn)
	})
	return b, authority
}

func (b *narrowBackend) control(fn func(fd int) error) {
	_ = testkit.Must(b.Listener.(syscall.Conn).SyscallConn()).Control(func(fd uintptr) {
		if err := fn(int(fd)); err != nil {
			b.t.Error(err)
		}
	})
}

// isFull reports whether the listen queue of a TCP backend is full.
func (b *narrowBackend) isFull() (full bool) {
	b.control(func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		full = err == nil && info.Unacked > info.Sacked // for a listener, the queue's length and the backlog
		return err
	})
	return full
}

func (b *narrowBackend) Accept() (net.Conn, error) {
	select {
	case <-b.tokens:
	case <-b.t.Context().Done():
	}
	return b.Listener.Accept()
}

// acceptEvery has the backend accept one connection in each period from now on.
func (b *narrowBackend) acceptEvery(period time.Duration) {
	go func() {
		for {
			select {
			case b.tokens <- struct{}{}:
				time.Sleep(period)
			case <-b.t.Context().Done():
				return
			}
		}
	}()
}

func appDrops(g *Gateway) uint64 { return appPool(g).Endpoints()[0].Pacing().Drops }

// crowd starts that many clients of the cell, each of which must be served. The result waits for them.
func (c *wayCell) crowd(clients int) (wait func()) {
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			c.t.Run("client", func(t *testing.T) {
				if got := c.use.observe(t, c.at); got != c.want {
					t.Errorf("the backend saw %+v, want %+v", got, c.want)
				}
			})
		})
	}
	return all.Wait
}

func newPacingCell(t *testing.T, way, use string) *wayCell {
	return newWayCell(t,
		backendWays[slices.IndexFunc(backendWays, func(w backendWay) bool { return w.name == way })],
		backendUses[slices.IndexFunc(backendUses, func(u backendUse) bool { return u.name == use })], testkit.NewIdentity("localhost"))
}

// The kernel alone would get two of these clients in each second, and the others would time out.
func TestEveryKindOfClientWaitsForAListenQueue(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const clients = 30
	for _, way := range []string{"direct", "source address, PROXY header and TLS", "Unix socket"} {
		for _, use := range backendUses {
			if use.observe == nil || use.service == "broadcast" {
				continue
			}
			t.Run(way+"/"+use.name, func(t *testing.T) {
				t.Parallel()
				c := newPacingCell(t, way, use.name)
				b, at := c.listenNarrow()
				g := c.run(c.service(c.at, c.connects(at), "", ""))
				defer func() {
					if pool := appPool(g); b.heard.Load() != clients || pool.Waiting() != 0 || !pool.Healthy() {
						t.Errorf("the backend has heard %d of %d clients; %d wait; healthy: %v", b.heard.Load(), clients, pool.Waiting(), pool.Healthy())
					}
				}()
				// Clients that race for the last place before any pacing may get a SYN cookie and a reset: a documented limit.
				defer c.crowd(2)()
				eventually(t, "the listen queue is full", func() bool { return c.way.socket || b.isFull() })
				defer c.crowd(clients - 2)()
				eventually(t, "clients wait", func() bool { return appPool(g).Waiting() > 0 })
				b.acceptEvery(5 * time.Millisecond)
			})
		}
	}
}

func TestClientsOutwaitAFrozenBackend(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, way := range []string{"direct", "Unix socket"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			c := newPacingCell(t, way, "request")
			b, at := c.listenNarrow()
			g := c.run(c.service(c.at, c.connects(at), "<kz:connect.timeout>3s</kz:connect.timeout>", ""))
			defer c.crowd(20)()
			eventually(t, "the connect timeout has expired several times", func() bool { return appPool(g).Endpoints()[0].Errors(upstream.ConnectError) > 3 })
			b.acceptEvery(0)
		})
	}
}

func TestPacingCanBeTurnedOff(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newPacingCell(t, "direct", "request")
	b, at := c.listenNarrow()
	g := c.run(c.service(c.at, c.connects(at), "<kz:connect.pacing>off</kz:connect.pacing><kz:connect.timeout>60s</kz:connect.timeout>", ""))
	wait := c.crowd(6)
	time.Sleep(1800 * time.Millisecond) // the kernel has repeated the connections
	b.control(func(fd int) error { return unix.Listen(fd, 128) })
	b.acceptEvery(0)
	if wait(); appPool(g).HasPaced() || appDrops(g) > 0 {
		t.Errorf("%d connections were given up", appDrops(g))
	}
}

func TestWaitingClientsGoToAnAddressWithRoom(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newPacingCell(t, "direct", "request")
	first, paused := c.listenNarrow()
	second, working := c.listenNarrow()
	second.control(func(fd int) error { return unix.Listen(fd, 128) })
	second.acceptEvery(0)
	g := c.run(c.service(c.at, c.connects(paused, working), "<kz:connect.timeout>60s</kz:connect.timeout><kz:connect.policy>round-robin</kz:connect.policy>", ""))
	defer c.crowd(40)()
	eventually(t, "the second backend has all clients but those in the queue and the window of the first", func() bool { return second.heard.Load() >= 34 })
	if !appPool(g).Endpoints()[0].InRotation() {
		t.Error("the first backend is marked down")
	}
	first.acceptEvery(0)
}

func TestHealthCheckWaitsForTheQueueOfAUnixSocket(t *testing.T) {
	t.Parallel()
	c := newPacingCell(t, "Unix socket", "health check of http.proxy")
	b, at := c.listenNarrow()
	for range 2 {
		defer testkit.Must(net.Dial("unix", b.Addr().String())).Close()
	}
	g := c.run(c.service(c.at, c.connects(at), "", ""))
	time.Sleep(200 * time.Millisecond)
	b.acceptEvery(0)
	if c.observe(); appPool(g).Backends()[0].Summary().Probes[0] > 0 {
		t.Error("a health check has failed")
	}
}

func TestStandbyGetsOnlyClientsThatHaveWaitedTheConnectTimeout(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for timeout, spills := range map[string]bool{"60s": false, "2s": true} {
		t.Run(timeout, func(t *testing.T) {
			t.Parallel()
			c := newPacingCell(t, "direct", "request")
			first, primary := c.listenNarrow()
			second, standby := c.listenNarrow()
			second.acceptEvery(0)
			g := c.run(c.service(c.at, c.connects(primary, standby), "<kz:connect.timeout>"+timeout+"</kz:connect.timeout>", ""))
			const clients = 40
			wait := c.crowd(clients)
			// On a busy machine, the clients may start so slowly that a primary which accepts meanwhile keeps up with them.
			eventually(t, "all clients have arrived", func() bool {
				return appPool(g).Waiting()+appPool(g).Endpoints()[0].Leases() >= clients || second.heard.Load() > 0
			})
			first.acceptEvery(100 * time.Millisecond)
			if wait(); (second.heard.Load() > 0) != spills {
				t.Errorf("the standby has served %d clients", second.heard.Load())
			}
		})
	}
}

// dropSegments has the backend's kernel drop the segments that have all of some TCP flags, or those that lack them.
func (b *narrowBackend) dropSegments(flags uint32, ifSet bool) {
	const flagsOffset = 13
	test := unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: flags, Jf: 1}
	if ifSet {
		test.Jt, test.Jf = 1, 0
	}
	b.filter(unix.SockFilter{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: flagsOffset}, test)
}

// dropLargerThan has it drop the segments of more than that many bytes, as an MTU black hole does.
func (b *narrowBackend) dropLargerThan(size uint32) {
	b.filter(unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_LEN}, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_K, K: size, Jt: 1})
}

// filter drops the segments for which test skips an instruction.
func (b *narrowBackend) filter(load, test unix.SockFilter) {
	filter := []unix.SockFilter{load, test, {Code: unix.BPF_RET | unix.BPF_K, K: 1 << 16}, {Code: unix.BPF_RET | unix.BPF_K}}
	b.control(func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	})
}

const flagSYN, flagPSH = 2, 8

func TestPathThatDropsAllDataEndsInATimeout(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newPacingCell(t, "direct", "request")
	b, at := c.listenNarrow()
	b.dropSegments(flagPSH, true)
	b.acceptEvery(0)
	c.run(c.service(c.at, c.connects(at), "<kz:response.timeout>5s</kz:response.timeout>", ""))
	conn := dialAsWayClient(t, c.at)
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", c.at)
	if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(line, " 504 ") {
		t.Errorf("got %q, %v; want 504", line, err)
	}
}

// resendTime is enough for the kernel to repeat a segment several times, and for the pacer to act on that.
const resendTime = time.Second

func TestPostsInAnMTUBlackHoleHoldNobodyBack(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newPacingCell(t, "direct", "request")
	b, at := c.listenNarrow()
	b.control(func(fd int) error { return unix.Listen(fd, 128) })
	b.dropLargerThan(1400)
	b.acceptEvery(0)
	g := c.run(c.service(c.at, c.connects(at), "", ""))
	const posts, size = 3, 2000
	for range posts {
		conn := dialAsWayClient(t, c.at)
		defer conn.Close()
		fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", c.at, size, strings.Repeat("x", size))
	}
	eventually(t, "the POSTs have connections", func() bool { return appPool(g).Endpoints()[0].Leases() == posts })
	time.Sleep(resendTime)
	if c.crowd(10)(); appPool(g).HasPaced() || appDrops(g) > 0 || b.heard.Load() != 10 {
		t.Errorf("clients were held back: %v; %d connections count as dropped; %d requests have arrived", appPool(g).HasPaced(), appDrops(g), b.heard.Load())
	}
}

// With a full listen queue, a kernel can acknowledge the SYN and drop all that follows. A filter does the same at will.
func TestUnacknowledgedRequestIsRepeatedOnlyIfThatIsSafe(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		way, use   string
		isRepeated bool
	}{
		{"direct", "WebSocket", true}, {"direct", "WebSocket through http.proxy", true}, {"TLS", "request", true},
		{"direct", "request", false},
	} {
		t.Run(tt.way+"/"+tt.use, func(t *testing.T) {
			t.Parallel()
			c := newPacingCell(t, tt.way, tt.use)
			b, at := c.listenNarrow()
			b.dropSegments(flagSYN, false)
			g := c.run(c.service(c.at, c.connects(at), "", ""))
			wait := c.crowd(1)
			if tt.isRepeated {
				eventually(t, "the connection is given up", appPool(g).HasPaced)
			} else {
				time.Sleep(resendTime)
			}
			b.control(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
			b.acceptEvery(0)
			if wait(); b.heard.Load() != 1 || appPool(g).HasPaced() != tt.isRepeated {
				t.Errorf("the backend has heard the client %d times; dialed again: %v", b.heard.Load(), appPool(g).HasPaced())
			}
		})
	}
}

func TestClientThatWaitsInVainIsToldToRetry(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const clients = 20
	for use, property := range map[string]string{
		"request": "kz:response.timeout", "WebSocket": "kz:handover.wait", "WebSocket with the client's request": "kz:handover.wait",
	} {
		t.Run(use, func(t *testing.T) {
			t.Parallel()
			c := newPacingCell(t, "Unix socket", use)
			b, at := c.listenNarrow()
			g := c.run(c.service(c.at, c.connects(at), "<"+property+">500ms</"+property+">", ""))
			var told atomic.Int64
			for range clients {
				conn := dialAsWayClient(t, c.at)
				fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\n\r\n", c.at, wsproto.Key([16]byte{}))
				go func() {
					if isToldToRetry(bufio.NewReader(conn)) {
						told.Add(1)
					}
				}()
			}
			eventually(t, "all but those in the listen queue are told to retry", func() bool { return told.Load() == clients-2 })
			if !appPool(g).Healthy() || b.heard.Load() > 0 {
				t.Error("the backend is marked down")
			}
		})
	}
}

// isToldToRetry reports whether a handshake ends in 503 with Retry-After, or in the close code 1013.
func isToldToRetry(in *bufio.Reader) bool {
	r, err := http.ReadResponse(in, nil)
	if err != nil {
		return false
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusSwitchingProtocols {
		return r.StatusCode == http.StatusServiceUnavailable && r.Header.Get("Retry-After") != ""
	}
	frame, err := in.Peek(4)
	return err == nil && wsproto.Code(frame[2])<<8|wsproto.Code(frame[3]) == wsproto.CodeTryAgainLater
}

func TestOperatorsSeeAFullListenQueueAndLeavingClientsCostNothing(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const clients = 300
	c := newPacingCell(t, "direct", "request")
	b, at := c.listenNarrow()
	g := c.run(c.service(c.at, c.connects(at), "", ""))
	var conns []net.Conn
	for range clients {
		conn := dialAsWayClient(t, c.at)
		fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", c.at)
		conns = append(conns, conn)
	}
	b.acceptEvery(200 * time.Millisecond)
	var alarm api.Trouble
	eventually(t, "the alarm is raised", func() bool {
		list := g.backends.Troubles(time.Now())
		i := slices.IndexFunc(list, func(t api.Trouble) bool { return t.Name == "back_end_overloaded" })
		if i >= 0 {
			alarm = list[i]
		}
		return i >= 0
	})
	if !strings.Contains(alarm.Text, "listen queue of http://"+at) || !strings.Contains(alarm.Text, "clients waiting") {
		t.Errorf("the alarm says %q", alarm.Text)
	}
	for _, name := range []string{"upstream_waiting app", "upstream_queue_delay_seconds app", "upstream_dropped_connections_total app http://" + at + "/"} {
		if value := g.scrape()[name]; value <= 1 {
			t.Errorf("%s is %v", name, value)
		}
	}
	for _, conn := range conns {
		_ = conn.(*net.TCPConn).SetLinger(0)
		conn.Close()
	}
	eventually(t, "the clients have left", func() bool { return appPool(g).Waiting() == 0 && appPool(g).Endpoints()[0].Leases() == 0 })
	if b.heard.Load() > clients/2 {
		t.Errorf("the backend has heard %d of %d clients", b.heard.Load(), clients)
	}
	if list := g.backends.Troubles(time.Now().Add(time.Minute)); slices.ContainsFunc(list, func(t api.Trouble) bool { return t.Name == alarm.Name }) {
		t.Errorf("a minute later: %v", list)
	}
}
