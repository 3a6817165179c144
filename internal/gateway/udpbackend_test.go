package gateway

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/udp"
	"github.com/kzfast/kzfast/wsproto"
)

// udpEcho answers each datagram until end is called.
func udpEcho(t *testing.T, addr string) (end func()) {
	t.Helper()
	c, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = testkit.Must(c.(*net.UDPConn).SyscallConn()).Control(func(fd uintptr) { udp.GrowBuffers(int(fd), 1<<20) })
	go func() {
		buf := make([]byte, session.MaxDatagram)
		for {
			n, from, err := c.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteTo(buf[:n], from)
		}
	}()
	return func() { c.Close() }
}

// TestUDPBackEnd: each client has a socket of its own to the back end, and each of its messages is
// a datagram.
func TestUDPBackEnd(t *testing.T) {
	ip := freeport.Loopback("127.0.0.64")
	back := freeport.At(t, ip)
	public, raw, datagrams := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	end := udpEcho(t, back)
	start(t, `<service><name>ws</name><accept>ws://`+public+`/</accept><accept>tcp://`+raw+`</accept><accept>udp://`+datagrams+`</accept>
		<connect>udp://`+back+`</connect><type>proxy</type></service>`)
	one, other := mustEcho(t, ip, "ws://"+public+"/"), mustEcho(t, ip, "ws://"+public+"/")
	echoes(t, one, "one")
	echoes(t, other, "other")
	large := strings.Repeat("0123456789abcdef", 3000)
	echoes(t, one, large)
	for network, at := range map[string]string{"tcp": raw, "udp": datagrams} {
		c, err := net.Dial(network, at)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Write([]byte("hello")); err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 10)
		if n, err := c.Read(b); string(b[:n]) != "hello" {
			t.Errorf("%s: %q, %v", network, b[:n], err)
		}
	}
	end()
	write(t, one, "anybody?")
	if code := closed(t, one); code != wsproto.CodeServiceRestart {
		t.Errorf("a back end that is gone ends with %d", code)
	}
}

func TestEmptyDatagramIsForwarded(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]string{"plain": "", "with a message rate": "<kz:client.message.rate>1000/s</kz:client.message.rate>"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			back, at := localAddr(t), localAddr(t)
			udpEcho(t, back)
			start(t, `<service><name>udp</name><accept>udp://`+at+`</accept><connect>udp://`+back+`</connect><type>proxy</type>
				<accept-options>`+options+`</accept-options></service>`)
			c := testkit.Must(net.Dial("udp", at))
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(patience))
			for _, datagram := range []string{"", "one", "", "two"} { // the first comes before the backend's socket is open
				testkit.Must(c.Write([]byte(datagram)))
				b := make([]byte, 10)
				if n, err := c.Read(b); string(b[:n]) != datagram || err != nil {
					t.Fatalf("%q came back as %q: %v", datagram, b[:n], err)
				}
			}
		})
	}
}

// Clients on all loops keep their sessions through reloads, in which the kernel holds their datagrams.
func TestUDPProxyAcrossReloads(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ accept, asked string }{{"127.0.0.1", "127.0.0.1"}, {"0.0.0.0", "127.0.0.1"}, {"::", "127.0.0.1"}, {"::", "::1"}, {"::1", "::1"}} {
		t.Run(tt.accept+" at "+tt.asked, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(tt.accept, ":") {
				c, err := net.ListenPacket("udp6", "[::1]:0")
				if err != nil {
					t.Skip("needs IPv6")
				}
				c.Close()
			}
			back, port := localAddr(t), freeport.New(t)
			udpEcho(t, back)
			const loops = "<kz:gateway><kz:loops>3</kz:loops></kz:gateway>"
			config := loops + serviceXML("udp", "proxy", "udp://"+hostPort(tt.accept, port), "<connect>udp://"+back+"</connect>")
			r := startReloading(t, config)
			clients := make([]net.Conn, r.loops()+1)
			for i := range clients {
				clients[i] = testkit.Must(net.Dial("udp", hostPort(tt.asked, port)))
				defer clients[i].Close()
				raw := testkit.Must(clients[i].(*net.UDPConn).SyscallConn())
				_ = raw.Control(func(fd uintptr) { udp.GrowBuffers(int(fd), 1<<20) })
				_ = clients[i].SetDeadline(time.Now().Add(patience))
			}
			buf := make([]byte, 1<<16)
			for _, c := range clients {
				burst := []string{"first", "", strings.Repeat("x", session.MaxDatagram), "last"}
				if tt.asked == "::1" { // This one has to be dropped, not split.
					testkit.Must(c.Write(make([]byte, session.MaxDatagram+1)))
				}
				for _, datagram := range burst {
					testkit.Must(c.Write([]byte(datagram)))
				}
				r.reload(config)
				for _, want := range burst {
					if n, err := c.Read(buf); string(buf[:n]) != want || err != nil {
						t.Fatalf("got %d bytes and %v, want %d", n, err, len(want))
					}
				}
			}
			if n := r.Sessions(); n != len(clients) {
				t.Errorf("%d sessions, want %d", n, len(clients))
			}
			r.reload(loops + serviceXML("other", "echo", "ws://"+localAddr(t)+"/", ""))
			testkit.Must(net.ListenPacket("udp", hostPort(tt.accept, port))).Close()
		})
	}
}

// ICMP's "port unreachable" ends the session, and the client's next datagram begins another one.
func TestUDPClientOutlastsItsBackEnd(t *testing.T) {
	t.Parallel()
	back, at := localAddr(t), localAddr(t)
	end := udpEcho(t, back)
	g := start(t, serviceXML("udp", "proxy", "udp://"+at, "<connect>udp://"+back+"</connect>"))
	c := testkit.Must(net.Dial("udp", at))
	defer c.Close()
	isEchoed := func() bool {
		testkit.Must(c.Write([]byte("hello")))
		_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		_, err := c.Read(make([]byte, 10))
		return err == nil
	}
	eventually(t, "an echo", isEchoed)
	end()
	testkit.Must(c.Write([]byte("anybody?")))
	eventually(t, "the end of the session", func() bool { return g.Sessions() == 0 })
	udpEcho(t, back)
	eventually(t, "an echo from the new backend", isEchoed)
}
