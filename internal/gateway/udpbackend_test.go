package gateway

import (
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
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
