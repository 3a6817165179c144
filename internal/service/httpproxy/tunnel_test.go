package httpproxy

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	testKey    = "dGhlIHNhbXBsZSBub25jZQ=="
	testAccept = "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
	upgrade    = "GET /a/ws HTTP/1.1\r\nHost: g\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " + testKey + "\r\n\r\n"
	switched   = "HTTP/1.1 101 Web Socket Protocol Handshake\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " + testAccept + "\r\nUpgrade: websocket\r\n\r\n"
)

// echoing is a back end that switches and sends back what it gets.
func echoing(t testing.TB) string {
	return rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		io.WriteString(c, switched)
		io.Copy(c, r)
	})
}

func TestTunnel(t *testing.T) {
	h, addr := serve(t, echoing(t), Options{})
	c, r := dial(t, addr)
	// The first bytes arrive with the request, before any 101.
	io.WriteString(c, upgrade+"early ")
	want := "HTTP/1.1 101 Web Socket Protocol Handshake\r\nSec-WebSocket-Accept: " + testAccept + "\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	if got := readHead(r); got != want {
		t.Errorf("got\n%q\nwant\n%q", got, want)
	}
	io.WriteString(c, "bird")
	got := make([]byte, 10)
	if _, err := io.ReadFull(r, got); err != nil || string(got) != "early bird" {
		t.Errorf("got %q, %v, want the bytes echoed", got, err)
	}
	if n := tunnels(h); n != 1 {
		t.Errorf("got %d tunnels, want 1", n)
	}
	data := random(16 << 20)
	go func() {
		c.Write(data)
		c.(*net.TCPConn).CloseWrite()
	}()
	sum := sha256.New()
	n, err := io.Copy(sum, r)
	if wantSum := sha256.Sum256(data); err != nil || n != int64(len(data)) || !bytes.Equal(sum.Sum(nil), wantSum[:]) {
		t.Errorf("%sthrough the tunnel: %d bytes, %v, want %d", integrity.MarkRead(err), n, err, len(data))
	}
}

func TestTunnelOfOtherProtocol(t *testing.T) {
	back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		io.WriteString(c, "HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: FOO/1\r\n\r\n")
		io.Copy(c, r)
	})
	_, addr := serve(t, back, Options{})
	c, r := dial(t, addr)
	io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\nConnection: upgrade\r\nUpgrade: h2c, foo/1\r\n\r\nx")
	readHead(r)
	if b, err := r.ReadByte(); b != 'x' || err != nil {
		t.Errorf("got %q, %v, want x", b, err)
	}
}

// A back end that does not really switch never gets a tunnel.
func TestLiar(t *testing.T) {
	const plain = "GET /a/ws HTTP/1.1\r\nHost: g\r\n\r\n"
	for name, tt := range map[string]struct {
		request, response string
		status            int
		body              string
	}{
		"200 as success":      {upgrade, "HTTP/1.1 200 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: " + testAccept + "\r\nContent-Length: 2\r\n\r\nhi", 200, "hi"},
		"426":                 {upgrade, "HTTP/1.1 426 Upgrade Required\r\nSec-WebSocket-Version: 13\r\nContent-Length: 0\r\n\r\n", 426, ""},
		"wrong accept":        {upgrade, strings.Replace(switched, "s3pP", "S3pP", 1), 502, ""},
		"no accept":           {upgrade, "HTTP/1.1 101 x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n", 502, ""},
		"other protocol":      {upgrade, strings.Replace(switched, "Upgrade: websocket", "Upgrade: tls", 1), 502, ""},
		"no upgrade header":   {upgrade, "HTTP/1.1 101 x\r\nSec-WebSocket-Accept: " + testAccept + "\r\n\r\n", 502, ""},
		"no connection token": {upgrade, strings.Replace(switched, "Connection: Upgrade", "Connection: close", 1), 502, ""},
		"not asked":           {plain, switched, 502, ""},
		"not asked, bare":     {plain, "HTTP/1.1 101 x\r\n\r\n", 502, ""},
		"no key sent":         {strings.Replace(upgrade, "Sec-WebSocket-Key", "X-Key", 1), switched, 502, ""},
		"h2c asked":           {"GET /a/ HTTP/1.1\r\nHost: g\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n", "HTTP/1.1 101 x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n", 502, ""},
	} {
		t.Run(name, func(t *testing.T) {
			back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
				readHead(r)
				io.WriteString(c, tt.response)
				io.Copy(io.Discard, r)
			})
			h, addr := serve(t, back, Options{NoKeepAlive: true})
			c, r := dial(t, addr)
			io.WriteString(c, tt.request)
			resp, err := http.ReadResponse(r, nil)
			check(t, err)
			if got := bodyOf(t, resp); resp.StatusCode != tt.status || tt.status != 502 && got != tt.body {
				t.Errorf("got %d %q, want %d %q", resp.StatusCode, got, tt.status, tt.body)
			}
			wait(t, func() bool { return tunnels(h) == 0 })
		})
	}
}

// The end of one side ends the other, with time to deliver what is under way.
func TestTunnelEnds(t *testing.T) {
	testkit.Slow(t)
	stuck := make(chan struct{})
	for name, tt := range map[string]struct {
		back   func(c net.Conn, r *bufio.Reader)
		client func(c net.Conn, r *bufio.Reader) error
	}{
		"back end closes": {
			func(c net.Conn, r *bufio.Reader) { io.WriteString(c, "bye") },
			func(c net.Conn, r *bufio.Reader) error {
				got, err := io.ReadAll(r)
				if string(got) != "bye" {
					return fmt.Errorf("got %q, %v, want bye", got, err)
				}
				return nil
			},
		},
		"client closes": {
			func(c net.Conn, r *bufio.Reader) { io.Copy(io.Discard, r) },
			func(c net.Conn, r *bufio.Reader) error { return c.Close() },
		},
		"client closes, back end does not": {
			func(c net.Conn, r *bufio.Reader) { next(t, stuck) },
			func(c net.Conn, r *bufio.Reader) error { return c.(*net.TCPConn).CloseWrite() },
		},
		"client resets": {
			func(c net.Conn, r *bufio.Reader) { io.Copy(io.Discard, r) },
			func(c net.Conn, r *bufio.Reader) error {
				c.(*net.TCPConn).SetLinger(0)
				return c.Close()
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
				readHead(r)
				io.WriteString(c, switched)
				tt.back(c, r)
			})
			h, addr := serve(t, back, Options{})
			c, r := dial(t, addr)
			io.WriteString(c, upgrade)
			readHead(r)
			check(t, tt.client(c, r))
			silent := name == "client closes, back end does not"
			wait(t, func() bool {
				if silent {
					h.engine().Advance(5 * time.Second)
				}
				return tunnels(h) == 0
			})
			if silent {
				close(stuck)
			}
		})
	}
}

// wait polls a condition that another goroutine brings about.
func wait(t *testing.T, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(10 * time.Second); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the condition did not come")
		}
	}
}

// tunnels is the number of upgraded connections that are open.
func tunnels(h *rig) (n int) {
	h.on(func() { n = h.worker.Count() })
	return n
}

func TestUpgradeGetsOneConnectionHeader(t *testing.T) {
	heads := make(chan string, 1)
	_, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		heads <- readHead(r)
		_, _ = io.WriteString(c, "HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: foo/1\r\n\r\n")
	}), Options{})
	get(t, addr, "/a/", "Connection: keep-alive", "Connection: upgrade", "Upgrade: foo/1")
	if head := next(t, heads); strings.Count(head, "\nConnection: ") != 1 || !strings.Contains(head, "\nConnection: Upgrade\r") {
		t.Errorf("the backend got %q", head)
	}
}

func TestUpgradeListIsPassedWhole(t *testing.T) {
	for name, tt := range map[string]struct {
		offered, passed, chosen string
		status                  int
	}{
		"the second is chosen":     {"foo/1, bar/2", "foo/1, bar/2", "bar/2", 101},
		"two lines":                {"foo/1\r\nUpgrade: bar/2", "foo/1, bar/2", "BAR/2", 101},
		"layered protocols":        {"foo/1,, bar/2", "foo/1, bar/2", "foo/1, bar/2", 101},
		"beside websocket":         {"foo/1, websocket", "foo/1, websocket", "foo/1", 101},
		"websocket without accept": {"foo/1, websocket", "foo/1, websocket", "websocket", 502},
		"another version":          {"foo/1, bar/2", "foo/1, bar/2", "bar/1", 502},
		"h2c":                      {"foo/1, h2c, bar/2", "foo/1, bar/2", "h2c", 502},
		"h2c on top":               {"foo/1, h2c", "foo/1", "foo/1, h2c", 502},
		"h2c on a second line":     {"foo/1, h2c", "foo/1", "foo/1\r\nUpgrade: h2c", 502},
	} {
		t.Run(name, func(t *testing.T) {
			heads := make(chan string, 1)
			_, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
				heads <- readHead(r)
				io.WriteString(c, "HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: "+tt.chosen+"\r\n\r\n")
			}), Options{})
			r := get(t, addr, "/a/", "Connection: upgrade", "Upgrade: "+tt.offered, "Sec-WebSocket-Key: "+testKey)
			if head := next(t, heads); !strings.Contains(head, "\nUpgrade: "+tt.passed+"\r") || strings.Count(head, "\nUpgrade: ") != 1 {
				t.Errorf("the backend got %q, want the list %q", head, tt.passed)
			}
			if r.StatusCode != tt.status {
				t.Errorf("got %s, want %d", r.Status, tt.status)
			}
		})
	}
}
