package gateway

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// Who connects and says nothing is given the time of the most patient service,
// unless the gateway has a time of its own for it.
func TestSilentConnection(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.50")
	at := freeport.At(t, ip)
	g := start(t, echoAt("short", "ws://"+at+"/short", "<http.keepalive.timeout>1h</http.keepalive.timeout>"))
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetReadDeadline(time.Now().Add(patience))
	pass(t, g, time.Hour)
	if _, err := io.ReadAll(c); err != nil {
		t.Errorf("not closed: %v", err)
	}
}

// A head that does not come to its end is cut at the deadline, be it the first
// of its connection or a later one, which comes to an HTTP service.
func TestSlowHead(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.53")
	s := newStage(t)
	at := freeport.At(t, ip)
	g := start(t, s.directory("http://"+at+"/", "<http.keepalive.timeout>600s</http.keepalive.timeout>", "")+
		"<kz:gateway><kz:handshake.timeout>1s</kz:handshake.timeout></kz:gateway>")
	pass(t, g, 100*time.Millisecond) // patience ends before the idle time of a page's connection has passed
	good := "GET /page.html HTTP/1.1\r\nHost: " + at + "\r\n\r\n"
	for _, sent := range []string{"GET /pa", good + "GET /pa"} {
		c, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetReadDeadline(time.Now().Add(patience))
		io.WriteString(c, sent)
		if _, err := io.ReadAll(c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%q: not cut", sent)
		}
	}
}
