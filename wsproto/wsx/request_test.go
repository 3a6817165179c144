package wsx

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func crlf(s string) []byte { return []byte(strings.ReplaceAll(s, "\n", "\r\n")) }

// innerRequest is what the vendor's JavaScript client sends (protocol.md §3.4).
func innerRequest(protocols, extensions, more string) []byte {
	return crlf("GET /echo HTTP/1.1\nWebSocket-Protocol: \nSec-WebSocket-Protocol: " + protocols +
		"\nSec-WebSocket-Extensions: " + extensions + "\n" + more + "\n")
}

func TestRequestLengths(t *testing.T) {
	for _, tt := range []struct {
		name string
		got  []byte
		want int
	}{
		{"3.4 block", innerRequest("", "x-kaazing-idle-timeout,x-kaazing-ping-pong", ""), 140},
		{"3.4 with revalidate", innerRequest("", "x-kaazing-idle-timeout,x-kaazing-ping-pong,x-kaazing-http-revalidate", ""), 166},
		{"3.4 minimal", crlf("GET /echo HTTP/1.1\n\n"), 22},
		{"3.5 credentials", crlf("GET /echo HTTP/1.1\nAuthorization: Token 1:joe:welcome\n\n"), 58},
	} {
		if len(tt.got) != tt.want {
			t.Errorf("%s: %d bytes, want %d: %q", tt.name, len(tt.got), tt.want, tt.got)
		}
		var r Request
		for i := range len(tt.got) + 1 {
			n, err := r.Parse(tt.got[:i])
			if want := i / len(tt.got) * len(tt.got); err != nil || n != want {
				t.Fatalf("%s cut at %d: %d, %v", tt.name, i, n, err)
			}
		}
		if err := r.CheckPath([]byte("/echo"), true); err != nil {
			t.Error(err)
		}
	}
}

func TestRequestSequence(t *testing.T) {
	b := crlf("GET /e?x HTTP/1.1\n\nGET /e HTTP/1.1\nAuthorization: Token a\nauthorization: Token b\n\nrest")
	var r Request
	n, err := r.Parse(b)
	if err != nil || string(r.Path) != "/e" || string(r.Target) != "/e?x" || r.Authorization != nil {
		t.Fatalf("first: %v %+v", err, r)
	}
	m, err := r.Parse(b[n:])
	if err != nil || string(r.Authorization) != "Token a" || string(b[n+m:]) != "rest" {
		t.Fatalf("second: %v %+v", err, r)
	}
}

func TestRequestRefused(t *testing.T) {
	for _, name := range []string{"Accept-Charset", "Accept-Encoding", "Content-Length", "Content-Transfer-Encoding", "date",
		"EXPECT", "Keep-Alive", "Referer", "TE", "Trailer", "Transfer-Encoding", "Upgrade", "Via", "Proxy-Authorization",
		"Sec-WebSocket-Key", "Sec-Fetch-Mode", "Sec-"} {
		check400(t, "GET / HTTP/1.1\n"+name+": x\n\n")
	}
	for _, s := range []string{"POST / HTTP/1.1\n\n", "GET / HTTP/1.0\n\n", "GET / HTTP/2.0\n\n", "GET /\n\n", "get / HTTP/1.1\n\n",
		"GET  / HTTP/1.1\n\n", "GET / x HTTP/1.1\n\n", "\n\n", "GET / HTTP/1.1\nX : y\n\n", "GET / HTTP/1.1\nX: y\n z\n\n",
		"GET / HTTP/1.1\nX: " + strings.Repeat("y", MaxRequest)} {
		check400(t, s)
	}
	for _, name := range []string{"Host", "Connection", "Cookie", "Origin", "X-Anything", "User-Agent"} {
		if n, err := new(Request).Parse(crlf("GET / HTTP/1.1\n" + name + ": x\n\n")); n == 0 || err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func check400(t *testing.T, s string) {
	t.Helper()
	n, err := new(Request).Parse(crlf(s))
	var se *http1.StatusError
	if n != 0 || !errors.As(err, &se) || se.Status != 400 {
		t.Errorf("%.60q: %d, %v", s, n, err)
	}
}

func TestCheckPath(t *testing.T) {
	for _, tt := range []struct {
		inner, outer string
		known        bool
		status       int
	}{
		{"/echo", "/echo", true, 0}, {"/echo?a=b", "/echo", true, 0}, {"/%65cho", "/echo", false, 0},
		{"/echo/", "/echo", true, 400}, {"/other", "/echo", true, 400}, {"/other", "/echo", false, 404},
	} {
		var r Request
		if _, err := r.Parse(crlf("GET " + tt.inner + " HTTP/1.1\n\n")); err != nil {
			t.Fatal(err)
		}
		var se *http1.StatusError
		err := r.CheckPath([]byte(tt.outer), tt.known)
		if errors.As(err, &se) != (tt.status > 0) || se != nil && se.Status != tt.status {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestMerge(t *testing.T) {
	config := Extensions{true, time.Second}
	for _, tt := range []struct {
		name, headers, outer, protocols string
		idle, ping, inheritsAuth        bool
	}{
		{"inner list", "Sec-WebSocket-Protocol: a, x-kaazing-handshake ,b\n", "c", "a b", false, false, true},
		{"empty inner list counts", "WebSocket-Protocol: \nSec-WebSocket-Protocol: \n", "x-kaazing-handshake, c", "", false, false, true},
		{"X- form", "X-WebSocket-Protocol: a\nSec-WebSocket-Protocol: b\n", "", "a b", false, false, true},
		{"outer list", "", "x-kaazing-handshake, c,d", "c d", false, false, true},
		{"extensions", "X-WebSocket-Extensions: x-kaazing-ping-pong\nSec-WebSocket-Extensions: x-kaazing-idle-timeout\nAuthorization: x\n",
			"", "", true, true, false},
	} {
		var r Request
		if _, err := r.Parse(crlf("GET / HTTP/1.1\n" + tt.headers + "\n")); err != nil {
			t.Fatal(err)
		}
		var got []string
		r.Protocols([]byte(tt.outer), func(p []byte) bool { got = append(got, string(p)); return true })
		g := r.Extensions(config)
		if s := strings.Join(got, " "); s != tt.protocols || g.PingPong != tt.ping || (g.Idle > 0) != tt.idle {
			t.Errorf("%s: protocols %q extensions %+v", tt.name, s, g)
		}
		if (r.Authorization == nil) != tt.inheritsAuth {
			t.Errorf("%s: authorization %q", tt.name, r.Authorization)
		}
	}
}

func TestRequestAllocs(t *testing.T) {
	b := innerRequest("a,b", "x-kaazing-ping-pong", "Authorization: Token x\n")
	var r Request
	r.Parse(b)
	if n := testing.AllocsPerRun(100, func() {
		if _, err := r.Parse(b); err != nil {
			t.Fatal(err)
		}
		r.Extensions(Extensions{PingPong: true})
	}); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(innerRequest("a", "x-kaazing-ping-pong", "Authorization: Token x\n"))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var r Request
		n, err := r.Parse(b)
		if n < 0 || n > len(b) || n > 0 && err != nil {
			t.Fatal(n, err)
		}
		if n > 0 {
			r.Protocols([]byte("a,b"), func(p []byte) bool { return len(p) > 0 && string(p) != Subprotocol })
			r.Extensions(Extensions{true, time.Second})
			if m, err := r.Parse(b[:n-1]); m != 0 || err != nil {
				t.Fatalf("one byte less: %d, %v", m, err)
			}
		}
	})
}
