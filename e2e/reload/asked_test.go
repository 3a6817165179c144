//go:build linux

package reload

import (
	"bufio"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A back end that is asked what the client has asked thinks while the member reloads. A new process
// asks it again. Either way the client gets its answer.
func TestReloadWhileABackEndIsAsked(t *testing.T) {
	harness.BothWays(t, testReloadWhileABackEndIsAsked)
}

func testReloadWhileABackEndIsAsked(t *testing.T) {
	r := harness.NewRig(t, 1)
	l, err := net.Listen("tcp4", r.Members[0].IP+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	type asked struct {
		by net.Conn
		*http.Request
	}
	questions := make(chan asked, 9)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			q, err := http.ReadRequest(bufio.NewReader(c))
			if err != nil {
				continue // a probe
			}
			questions <- asked{c, q}
		}
	}()
	next := func() (q asked) {
		t.Helper()
		select {
		case q = <-questions:
		case <-time.After(harness.Patience):
			t.Fatal("the back end is not asked")
		}
		return q
	}
	m := r.Run(0, harness.Svc("app", "proxy", "ws", "/app", "<connect>ws://"+l.Addr().String()+"/</connect>",
		"<connect-options>"+harness.Elements("kz:connect.request", "client")+"</connect-options>"))
	c, err := net.Dial("tcp4", m.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(harness.Patience))
	fmt.Fprintf(c, "GET /app/room?id=7 HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nCookie: a=1\r\n\r\n\x81\x82\x00\x00\x00\x00hi", m.Addr())
	first := next()
	m.Reload()
	second := first
	if harness.Execs(t) {
		second = next()
		if _, err := first.by.Read(make([]byte, 1)); err == nil {
			t.Error("the first connection to the back end stays")
		}
	}
	if second.RequestURI != "/room?id=7" || second.Header.Get("Cookie") != "a=1" {
		t.Errorf("asked %s with %v", second.RequestURI, second.Header)
	}
	sum := sha1.Sum([]byte(second.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	fmt.Fprintf(second.by, "HTTP/1.1 101 Yes\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\nX-Room: 5\r\n\r\n\x81\x02ho", base64.StdEncoding.EncodeToString(sum[:]))
	b := bufio.NewReader(c)
	a, err := http.ReadResponse(b, nil)
	if err != nil || a.StatusCode != http.StatusSwitchingProtocols || a.Header.Get("X-Room") != "5" {
		t.Fatal(a, err)
	}
	got := make([]byte, 4)
	if _, err := io.ReadFull(b, got); err != nil || string(got) != "\x81\x02ho" {
		t.Errorf("the back end's word arrives as %q, %v", got, err)
	}
	if _, err := io.ReadFull(second.by, make([]byte, 8)); err != nil {
		t.Errorf("the client's word does not arrive: %v", err)
	}
}
