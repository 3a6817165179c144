//go:build linux

package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/ipv4"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestBroadcastHearsClients has clients speak: nobody hears them unless the
// service says so.
func TestBroadcastHearsClients(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	st := backend.NewStation(t, r.Network+".240")
	m := r.Run(0, backend.BroadcastOf("/noop", "tcp://"+st.Addr)+backend.BroadcastOf("/all", "tcp://"+st.Addr, "on.client.message", "broadcast"))
	st.Heard(2)
	for path, heard := range map[string]bool{"/noop": false, "/all": true} {
		list := r.Subscribe(t, m, path, 3)
		c := m.Connect(t, path)
		c.Fragment(0x01, []byte("said by "))
		c.Fragment(0x80, []byte("a client"))
		if heard {
			backend.All(t, list, "said by a client")
			if p, err := c.Next(); string(p) != "said by a client" {
				t.Errorf("the sender: %q, %v", p, err)
			}
		}
		c.Send(harness.OpPing, nil)
		if op, _, err := c.ReadFrame(); op != harness.OpPong {
			t.Fatalf("%s: opcode %d, %v; want the pong", path, op, err)
		}
	}
	st.Say([]byte("end"))
}

// TestBroadcastSources has the back end speak WebSocket, and UDP to a
// multicast group.
func TestBroadcastSources(t *testing.T) {
	t.Parallel()
	t.Run("websocket", func(t *testing.T) {
		t.Parallel()
		r := harness.NewRig(t, 1)
		say, said := make(chan struct{}), make(chan struct{})
		back := harness.WSBackend(t, r.Network+".240", func(_ *http.Request, c *harness.WSConn) {
			close(said)
			<-say
			c.Reply(0x81, []byte("text"))
			c.Reply(0x02, []byte("in "))
			c.Reply(0x80, []byte("two"))
			c.RawFrame()
		})
		m := r.Run(0, backend.BroadcastOf("/news", "ws://"+back.Addr+"/"))
		<-said
		list := r.Subscribe(t, m, "/news", 3)
		close(say)
		backend.All(t, list, "text")
		backend.All(t, list, "in two")
	})
	t.Run("multicast", func(t *testing.T) {
		t.Parallel()
		r := harness.NewRig(t, 1)
		group := r.Group
		m := r.Run(0, harness.Svc("b", "broadcast", "ws", "/news", "<accept>sse://{ip}:{port}/events/news</accept><connect>udp://"+group+"</connect>",
			"<connect-options><udp.interface>lo</udp.interface></connect-options>"))
		list := r.Subscribe(t, m, "/news", 3)
		to, err := net.ResolveUDPAddr("udp4", group)
		if err != nil {
			t.Fatal(err)
		}
		c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		lo, err := net.InterfaceByName("lo")
		if err != nil {
			t.Fatal(err)
		}
		p := ipv4.NewPacketConn(c)
		if err := p.SetMulticastInterface(lo); err != nil {
			t.Skipf("no multicast on lo: %v", err)
		}
		p.SetMulticastLoopback(true)
		for i := range 20 {
			if _, err := c.WriteTo(fmt.Appendf(nil, "datagram %d", i), to); err != nil {
				t.Skipf("no multicast on lo: %v", err)
			}
			backend.All(t, list, fmt.Sprintf("datagram %d", i))
		}
	})
}

// TestBroadcastWithSlowSubscribers lets subscribers stop reading: they are cut, or miss
// the oldest, and nobody else notices.
func TestBroadcastWithSlowSubscribers(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const limit, messages, size, slow = 256 << 10, 400, 32 << 10, 20
	for _, policy := range []string{"close", "drop-oldest"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			st := backend.NewStation(t, r.Network+".240")
			m := r.Run(0, backend.BroadcastOf("/news", "tcp://"+st.Addr, "kz:slow.consumer", policy, "kz:maximum.pending.bytes", harness.Itoa(limit)))
			st.Heard(1)
			var lazy []*harness.WSConn
			for range slow {
				c := m.Connect(t, "/news")
				c.Conn.(*net.TCPConn).SetReadBuffer(64 << 10)
				lazy = append(lazy, c)
			}
			quick := []*harness.WSConn{m.Connect(t, "/news"), m.Connect(t, "/news"), m.Connect(t, "/news")}
			before := m.Resident()
			highest := m.Peak()
			const total = int64(messages) * size
			began := time.Now()
			for i := range messages {
				// Quick is who keeps up: nobody is told more before he has
				// heard the last.
				st.Say(harness.Part(i))
				var want harness.Tally
				want.Add(harness.Part(i))
				for _, c := range quick {
					if y, _, err := c.Take(size); err != nil || y != want {
						t.Fatalf("%squick subscriber, message %d: %+v, %v; want %+v", integrity.MarkRead(err), i, y, err, want)
					}
				}
			}
			grown := highest() - before
			t.Logf("%d subscribers that do not read, %d MB said: the others had all after %.2f s; resident memory grew by %d KiB",
				slow, total/1e6, time.Since(began).Seconds(), grown>>10)
			if most := int64(slow*(limit+3*64<<10) + 24<<20); grown > most {
				t.Errorf("resident memory grew by %d KiB, want at most %d", grown>>10, most>>10)
			}
			cut, kept := 0, 0
			st.Say([]byte("<last>"))
			for _, c := range lazy {
				n, last, err := c.ReadAll("<last>")
				switch {
				case last:
					kept++
					if n >= total {
						t.Errorf("a subscriber that was slow missed nothing: %d bytes", n)
					}
				case errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
					cut++
				default:
					t.Errorf("slow subscriber, after %d bytes: %v", n, err)
				}
			}
			t.Logf("of the slow ones %d were cut, %d missed messages and live", cut, kept)
			if policy == "close" && cut != slow || policy == "drop-oldest" && kept != slow {
				t.Errorf("%d cut, %d kept", cut, kept)
			}
		})
	}
}
