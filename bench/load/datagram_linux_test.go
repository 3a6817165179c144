package load

import (
	"net"
	"strings"
	"sync"
	"testing"
)

// udpEcho returns the address of a server that answers each datagram with what bend makes of it.
func udpEcho(t *testing.T, bend func([]byte) []byte) string {
	t.Helper()
	socket, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for buf := make([]byte, 2000); ; {
			n, from, err := socket.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = socket.WriteTo(bend(buf[:n]), from)
		}
	})
	t.Cleanup(func() {
		_ = socket.Close()
		serving.Wait()
	})
	return socket.LocalAddr().String()
}

func TestDatagramsAreVerified(t *testing.T) {
	for want, bend := range map[string]func([]byte) []byte{
		"":                   func(b []byte) []byte { return b },
		"byte 90":            func(b []byte) []byte { b[90] ^= 1; return b },
		"came back with 124": func(b []byte) []byte { return b[:124] },
	} {
		rounds := 0
		r, err := Run(Options{Mode: Datagram, URL: "udp://" + udpEcho(t, bend), Conns: 4, Duration: 1, Next: func(*Result) bool { rounds++; return rounds < 3 }})
		if (err == nil) != (want == "") || !strings.Contains(r.Error, want) || err == nil && r.Messages < 4 {
			t.Errorf("got %d datagrams and %v, want the error %q", r.Messages, err, want)
		}
	}
}
