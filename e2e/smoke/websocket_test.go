//go:build linux

package smoke

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestProxyToWebSocket joins WebSocket clients with a WebSocket back end:
// what frames look like, which subprotocol is spoken and how both ends end.
func TestProxyToWebSocket(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	asked := make(chan *http.Request, 32)
	ended := make(chan string, 32)
	back := harness.WSBackend(t, r.Network+".240", func(req *http.Request, c *harness.WSConn) {
		asked <- req
		for {
			first, p, err := c.RawFrame()
			switch {
			case err != nil:
				ended <- err.Error()
				return
			case first == 0x88:
				ended <- fmt.Sprintf("%x", p)
				c.Reply(0x88, p)
				return
			case bytes.HasPrefix(p, []byte("close ")):
				c.Reply(0x88, append([]byte{0x0f, 0xa1}, p[6:]...)) // 4001
			case first == 0x89:
				c.Reply(0x8a, p)
			case string(p) == "vanish":
				return
			default:
				c.Reply(first, p)
			}
		}
	})
	m := r.Run(0, harness.ProxyTo("/p", "ws://"+back.Addr+"/there?x=1"))

	t.Run("frames", func(t *testing.T) {
		c := m.Connect(t, "/p")
		req := <-asked
		if req.RequestURI != "/there?x=1" || req.Host != back.Addr || req.Header.Get("Sec-WebSocket-Protocol") != "" {
			t.Errorf("back end was asked for %s at %s, protocol %q", req.RequestURI, req.Host, req.Header.Get("Sec-WebSocket-Protocol"))
		}
		text := "\xe2\x82\xac" // € split over fragments
		for _, f := range []struct {
			first   byte
			payload string
		}{
			{0x81, "hello"}, {0x82, "\x00\xff"}, {0x81, ""},
			{0x01, text[:1]}, {0x00, text[1:2]}, {0x80, text[2:]},
			{0x02, strings.Repeat("x", 70000)}, {0x80, ""},
		} {
			c.Fragment(f.first, []byte(f.payload))
			first, p, err := c.RawFrame()
			if err != nil || first != f.first || string(p) != f.payload {
				t.Fatalf("%ssent %02x with %d bytes, got %02x with %d: %v", integrity.MarkRead(err), f.first, len(f.payload), first, len(p), err)
			}
		}
		c.Send(harness.OpPing, []byte("mine"))
		if first, p, err := c.RawFrame(); first != 0x8a || string(p) != "mine" {
			t.Errorf("ping: %02x %q %v", first, p, err)
		}
		c.Send(harness.OpClose, append([]byte{0x0f, 0xa0}, "client's"...))
		if code, err := c.Ends(); code != 4000 {
			t.Errorf("close %d, %v", code, err)
		}
		if got := <-ended; got != fmt.Sprintf("0fa0%x", "client's") {
			t.Errorf("back end was told %s, want 4000 and the reason", got)
		}
	})
	t.Run("subprotocol", func(t *testing.T) {
		c, reply, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/p", "Sec-WebSocket-Protocol: chat.v1")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if got := reply.Header.Get("Sec-WebSocket-Protocol"); reply.Status != 101 || got != "chat.v1" {
			t.Errorf("status %d, subprotocol %q, want 101 and chat.v1", reply.Status, got)
		}
		if got := (<-asked).Header.Get("Sec-WebSocket-Protocol"); got != "chat.v1" {
			t.Errorf("the back end was offered %q, want chat.v1", got)
		}
		if err := c.Echo("spoken"); err != nil {
			t.Error(err)
		}
		c.Close()
		<-ended
	})
	t.Run("back end closes", func(t *testing.T) {
		c := m.Connect(t, "/p")
		<-asked
		c.Send(harness.OpText, []byte("close it's over"))
		_ = c.SetReadDeadline(harness.Deadline())
		first, p, err := c.RawFrame()
		if err != nil || first != 0x88 || string(p) != "\x0f\xa1it's over" {
			t.Errorf("got %02x %q %v, want the back end's 4001 and reason", first, p, err)
		}
		<-ended
	})
	t.Run("back end vanishes", func(t *testing.T) {
		c := m.Connect(t, "/p")
		<-asked
		c.Send(harness.OpText, []byte("vanish"))
		if code, err := c.Ends(); code != 1012 {
			t.Errorf("close %d, %v; want 1012", code, err)
		}
	})
	t.Run("client vanishes", func(t *testing.T) {
		c := m.Connect(t, "/p")
		<-asked
		if err := c.Echo("the back end has answered"); err != nil {
			t.Fatal(err)
		}
		c.Close()
		if got := <-ended; got != "EOF" {
			t.Errorf("back end was told %s, want an end without a Close frame", got)
		}
	})
}
