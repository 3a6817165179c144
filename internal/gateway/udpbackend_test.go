package gateway

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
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
