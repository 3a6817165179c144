package load

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/wire"
)

// A pointer is a balancer that sends everybody to one member, with a cookie.
type pointer struct {
	to      atomic.Pointer[string] // ADDR:PORT
	cookies atomic.Int32           // requests that brought the cookie
	strange atomic.Int32           // requests that do not say that they follow
}

func (b *pointer) serve(c net.Conn) {
	defer c.Close()
	r, err := http.ReadRequest(bufio.NewReader(c))
	if err != nil {
		return
	}
	if r.Header.Get("Cookie") == "home=1" {
		b.cookies.Add(1)
	}
	if r.Header.Get("Kz-Redirect") != "follow, optional" || r.Host != "public.example.com" || r.URL.Path != "/echo" {
		b.strange.Add(1)
	}
	fmt.Fprintf(c, "HTTP/1.1 302 Found\r\nLocation: http://%s/echo\r\nSet-Cookie: home=1; Path=/echo\r\nContent-Length: 0\r\n\r\n", *b.to.Load())
}

// A mortal member echoes until it is killed; then it closes whoever comes.
type mortal struct {
	mu    sync.Mutex
	dead  bool
	conns []net.Conn
}

func (m *mortal) serve(c net.Conn) {
	m.mu.Lock()
	dead := m.dead
	m.conns = append(m.conns, c)
	m.mu.Unlock()
	if dead {
		c.Close()
		return
	}
	liar{honest, wire.Accept}.serve(c)
}

func (m *mortal) kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dead = true
	for _, c := range m.conns {
		c.Close()
	}
}

// TestSwarm loses the member of all clients while the balancer still names it,
// and lets them find the next one.
func TestSwarm(t *testing.T) {
	const clients = 30
	var first, second mortal
	a, b := listen(t, first.serve), listen(t, second.serve)
	var balancer pointer
	balancer.to.Store(&a)
	s, err := NewSwarm(SwarmOptions{
		Doors: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort(listen(t, balancer.serve))},
		Host:  "public.example.com", Path: "/echo", Clients: clients, Cookies: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Enter(clients, time.Minute); err != nil {
		t.Fatal(err)
	}
	if n := s.At(a); n != clients || balancer.cookies.Load() != 0 {
		t.Fatalf("%d of %d clients are at the first member, %d brought a cookie", n, clients, balancer.cookies.Load())
	}
	s.Steps()

	first.kill()
	again := func() bool { return slices.ContainsFunc(s.steps, func(step Step) bool { return step.What == Failed }) }
	if ok, err := s.Until(time.Minute, again); !ok || err != nil {
		t.Fatalf("nobody was sent to the dead member: %v", err)
	}
	balancer.to.Store(&b)
	if ok, err := s.Until(time.Minute, func() bool { return s.At(b) == clients }); !ok || err != nil {
		t.Fatalf("%d of %d clients came back: %v", s.At(b), clients, err)
	}
	trips := Trips(s.Steps())
	if len(trips) != clients {
		t.Errorf("%d trips, want %d", len(trips), clients)
	}
	dead := 0
	for _, trip := range trips {
		dead += trip.SentTo(a)
		if trip.From != a || trip.To != b || trip.Took <= 0 {
			t.Errorf("trip %+v, want one from %s to %s", trip, a, b)
		}
	}
	if dead == 0 {
		t.Error("no trip tells of the dead member")
	}
	if balancer.cookies.Load() < clients || balancer.strange.Load() > 0 {
		t.Errorf("%d requests with the cookie, want at least %d; %d did not say that they follow, or asked for something else",
			balancer.cookies.Load(), clients, balancer.strange.Load())
	}
	if n := s.Leave(b); n != clients || s.Inside() != 0 {
		t.Errorf("%d clients left, %d are still inside", n, s.Inside())
	}
}

// TestSwarmNoticesSilence lets a member fall silent without a word.
func TestSwarmNoticesSilence(t *testing.T) {
	var silent atomic.Bool
	mute := liar{func(_ int, answer []byte) []byte {
		if silent.Load() {
			return nil
		}
		return answer
	}, wire.Accept}
	a := listen(t, mute.serve)
	b := listen(t, liar{honest, wire.Accept}.serve)
	var balancer pointer
	balancer.to.Store(&a)
	door := netip.MustParseAddrPort(listen(t, balancer.serve))
	s, err := NewSwarm(SwarmOptions{Doors: []netip.AddrPort{door}, Host: "public.example.com", Path: "/echo", Clients: 3, Beat: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Enter(3, time.Minute); err != nil {
		t.Fatal(err)
	}
	balancer.to.Store(&b)
	silent.Store(true)
	if ok, err := s.Until(time.Minute, func() bool { return s.At(b) == 3 }); !ok || err != nil {
		t.Errorf("%d of 3 clients left the silent member: %v", s.At(b), err)
	}
	if balancer.cookies.Load() != 0 {
		t.Error("a client without cookies brought one")
	}
}
