package gateway

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A refused client sends 24 MiB more before it reads. It gets its response, and the gateway takes its time over the rest.
func TestInputAfterARefusalIsDiscardedSlowly(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const (
		size  = 24 << 20
		least = 2 * time.Second // at 10 MiB/s
		host  = " HTTP/1.1\r\nHost: gw.test\r\n"
	)
	tooLong := "GET /echo" + host + "X-Long: " + strings.Repeat("x", 100_000)
	tooBig := "GET /echo" + host + strings.Join(upgradeHeaders, "\r\n") + "\r\n\r\n\x82\xff\x00\x00\x00\x01\x00\x00\x00\x00mask"
	for name, tt := range map[string]struct{ scheme, protocol, request, want string }{
		"431":            {"ws", "", tooLong, "HTTP/1.1 431"},
		"413":            {"ws", "", "POST /echo/;e/cb" + host + "X-WebSocket-Version: wseb-1.0\r\nContent-Length: 1000000000\r\n\r\n", "HTTP/1.1 413"},
		"1009":           {"ws", "", tooBig, "\x88\x02\x03\xf1"},
		"431 over TLS":   {"wss", "http/1.1", tooLong, "HTTP/1.1 431"},
		"1009 over TLS":  {"wss", "http/1.1", tooBig, "\x88\x02\x03\xf1"},
		"HTTP/2, GOAWAY": {"wss", "h2", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\xff\xff\xff\x00\x00\x00\x00\x00\x01", "\x00\x00\x08\x07\x00"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, id := freeport.At(t, "127.0.0.1"), testkit.NewIdentity("gw.test")
			bind := "<accept-options><tcp.bind>" + at + "</tcp.bind></accept-options>"
			g := start(t, "<security>"+store(t, "keystore", id)+"</security>"+
				"<service><name>echo</name><accept>"+tt.scheme+"://gw.test/echo</accept><type>echo</type>"+bind+"</service>"+
				httpProxyAt("pages", strings.Replace(tt.scheme, "ws", "http", 1)+"://gw.test/pages/", "http://"+freeport.At(t, "127.0.0.1")+"/", bind))
			socket, _ := dialRaw(t, at)
			c := net.Conn(socket)
			if tt.protocol != "" {
				config := trusting(id)
				config.ServerName, config.NextProtos = "gw.test", []string{tt.protocol}
				c = tls.Client(socket, config)
			}
			began := time.Now()
			if _, err := c.Write(append([]byte(tt.request), make([]byte, size)...)); err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(c); err != nil || !strings.Contains(string(got), tt.want) {
				t.Errorf("got %q, %v, want %q in it", got, err, tt.want)
			}
			eventually(t, "all input is read", func() bool { return g.listeners.Engine.Stats().BytesIn >= size })
			if took := time.Since(began); took < least {
				t.Errorf("%d bytes were discarded in %v", size, took)
			}
		})
	}
}
