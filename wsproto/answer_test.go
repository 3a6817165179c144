package wsproto

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

var testDate = []byte("Sun, 22 Nov 2026 11:00:00 GMT")

// head writes a request or response head with CRLF line ends and a blank line.
func head(lines ...string) string { return strings.Join(lines, "\r\n") + "\r\n\r\n" }

func handshake(lines ...string) string {
	return head(append([]string{"GET /echo HTTP/1.1", "Host: localhost:8001"}, lines...)...)
}

var upgradeLines = []string{"Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
	"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="}

func parsed(t testing.TB, in string) *http1.Request {
	t.Helper()
	r := new(http1.Request)
	if n, err := r.Parse([]byte(in), http1.Limits{}); n != len(in) || err != nil {
		t.Fatalf("Parse(%q) = %d, %v", in, n, err)
	}
	return r
}

func field(name, value string) http1.Field {
	return http1.Field{Name: []byte(name), Value: []byte(value)}
}

func TestAppendAccept(t *testing.T) {
	for key, want := range map[string]string{
		"dGhlIHNhbXBsZSBub25jZQ==": "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", // RFC 6455 §1.3
		"x3JJHMbDL1EzLkh9GBhXDw==": "HSmrc0sMlYUkAGmm5OPpG2HaGWk=", // a widely published pair
	} {
		if got := string(AppendAccept(nil, []byte(key))); got != want {
			t.Errorf("accept of %s = %s, want %s", key, got, want)
		}
	}
}

func TestAnswer(t *testing.T) {
	const plain = "HTTP/1.1 101 Web Socket Protocol Handshake\r\n" +
		"Connection: Upgrade\r\n" +
		"Date: Sun, 22 Nov 2026 11:00:00 GMT\r\n" +
		"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n" +
		"Server: Kaazing Gateway\r\n" +
		"Upgrade: websocket\r\n" +
		"\r\n"
	const accept = "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"
	cors := []http1.Field{
		field("Access-Control-Allow-Credentials", "true"),
		field("Access-Control-Allow-Headers", "content-type"),
		field("Access-Control-Allow-Headers", "authorization"),
		field("Access-Control-Allow-Headers", "x-websocket-extensions"),
		field("Access-Control-Allow-Headers", "x-websocket-version"),
		field("Access-Control-Allow-Headers", "x-websocket-protocol"),
		field("Access-Control-Allow-Origin", "http://localhost:8001"),
	}
	both := []string{"x-kaazing-idle-timeout; timeout=2000", "x-kaazing-ping-pong; 01010102"}
	server := Answer{Server: []byte("Kaazing Gateway"), Date: testDate, IsKaazing: true}
	with := func(change func(*Answer)) Answer { a := server; change(&a); return a }
	tests := []struct {
		name    string
		answer  Answer
		upgrade string
		size    int // of protocol.md §3.4 and §3.5, 0 = not pinned
		want    string
	}{
		{"plain", server, "websocket", 201, plain},
		{"capital Upgrade", server, "WebSocket", 201, strings.Replace(plain, "websocket", "WebSocket", 1)},
		{"Upgrade in a list", server, "h2c, WebSocket", 201, plain},
		{"Upgrade in capitals", server, "WEBSOCKET", 201, plain},
		{"ping-pong", with(func(a *Answer) { a.Extensions = both[1:] }), "websocket", 258, ""},
		{"idle-timeout", with(func(a *Answer) { a.Extensions = both[:1] }), "websocket", 265, ""},
		{"both extensions", with(func(a *Answer) { a.Extensions = both }), "websocket", 322,
			strings.Replace(plain, accept, accept+"Sec-WebSocket-Extensions: x-kaazing-idle-timeout; timeout=2000\r\n"+
				"Sec-WebSocket-Extensions: x-kaazing-ping-pong; 01010102\r\n", 1)},
		{"CORS", with(func(a *Answer) { a.Extensions, a.Headers = both, cors }), "websocket", 0, ""},
		{"protocol", with(func(a *Answer) { a.Protocol = "x-kaazing-handshake" }), "websocket", 246,
			strings.Replace(plain, accept, accept+"Sec-WebSocket-Protocol: x-kaazing-handshake\r\n", 1)},
		{"everything", Answer{Protocol: "p", Extensions: []string{"e"}, Server: []byte("S"), Date: []byte("D"), SetCookie: []byte("a=b; Path=/"),
			Headers: []http1.Field{field("X-Z", "1"), field("Set-Cookie", "first=1"), field("access-control-allow-origin", "o"), field("Retry-After", "2"),
				field("X-A", "3"), field("X-a", "4")}}, "websocket", 0,
			"HTTP/1.1 101 Switching Protocols\r\naccess-control-allow-origin: o\r\nConnection: Upgrade\r\nDate: D\r\nRetry-After: 2\r\n" +
				accept + "Sec-WebSocket-Extensions: e\r\nSec-WebSocket-Protocol: p\r\nServer: S\r\nUpgrade: websocket\r\n" +
				"X-A: 3\r\nX-a: 4\r\nX-Z: 1\r\nSet-Cookie: first=1\r\nSet-Cookie: a=b; Path=/\r\n\r\n"},
		{"bare", Answer{}, "websocket", 0, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n" + accept + "Upgrade: websocket\r\n\r\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := parsed(t, handshake("Connection: Upgrade", "Upgrade: "+tt.upgrade, "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="))
			if err := CheckUpgrade(r); err != nil {
				t.Fatal(err)
			}
			got := string(tt.answer.Append([]byte("kept"), r))
			if !strings.HasPrefix(got, "kept") {
				t.Fatalf("dst was lost: %q", got)
			}
			got = got[4:]
			if tt.want != "" && got != tt.want {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
			if tt.size != 0 && len(got) != tt.size {
				t.Errorf("%d bytes, want %d: %q", len(got), tt.size, got)
			}
		})
	}
}

func TestCheckUpgrade(t *testing.T) {
	const key, version, connection, upgrade = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Version: 13", "Connection: Upgrade", "Upgrade: websocket"
	lines := func(first string, l ...string) string { return head(append([]string{first, "Host: h"}, l...)...) }
	const get = "GET / HTTP/1.1"
	tests := []struct {
		name string
		in   string
		want int
	}{
		{"good", lines(get, connection, upgrade, key, version), 0},
		{"any case", lines(get, "CONNECTION: keep-alive, upgrade", "upgrade: WebSocket", "sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==", "SEC-WEBSOCKET-VERSION: 13"), 0},
		{"Upgrade list", lines(get, connection, "Upgrade: h2c, websocket", key, version), 0},
		{"Connection in two lines", lines(get, "Connection: keep-alive", connection, upgrade, key, version), 0},
		{"version list", lines(get, connection, upgrade, key, "Sec-WebSocket-Version: 8, 13"), 0},
		{"Content-Length 0", lines(get, connection, upgrade, key, version, "Content-Length: 0"), 0},
		{"key without Upgrade", lines(get, connection, key, version), 400},
		{"Upgrade to something else", lines(get, connection, "Upgrade: websockets", key, version), 400},
		{"Upgrade without key", lines(get, connection, upgrade, version), 400},
		{"hixie-76", lines(get, connection, "Upgrade: WebSocket", "Sec-WebSocket-Key1: 1", "Sec-WebSocket-Key2: 2"), 400},
		{"HTTP/1.0", lines("GET / HTTP/1.0", connection, upgrade, key, version), 400},
		{"POST", lines("POST / HTTP/1.1", connection, upgrade, key, version), 405},
		{"POST with content", lines("POST / HTTP/1.1", connection, upgrade, key, version, "Content-Length: 1"), 405},
		{"POST comes before Connection and version", lines("POST / HTTP/1.1", upgrade, key), 405},
		{"no Connection", lines(get, upgrade, key, version), 400},
		{"Connection without upgrade", lines(get, "Connection: keep-alive", upgrade, key, version), 400},
		{"Connection comes before the version", lines(get, "Connection: close", upgrade, key), 400},
		{"content", lines(get, connection, upgrade, key, version, "Content-Length: 1"), 400},
		{"chunked content", lines(get, connection, upgrade, key, version, "Transfer-Encoding: chunked"), 400},
		{"no version", lines(get, connection, upgrade, key), 426},
		{"version 8", lines(get, connection, upgrade, key, "Sec-WebSocket-Version: 8"), 426},
		{"version 130", lines(get, connection, upgrade, key, "Sec-WebSocket-Version: 130"), 426},
		{"version comes before the key", lines(get, connection, upgrade, "Sec-WebSocket-Key: x", "Sec-WebSocket-Version: 8"), 426},
		{"empty key", lines(get, connection, upgrade, "Sec-WebSocket-Key:", version), 400},
		{"key of 15 bytes", lines(get, connection, upgrade, "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25j", version), 400},
		{"key of 17 bytes", lines(get, connection, upgrade, "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZTE=", version), 400},
		{"key not base64", lines(get, connection, upgrade, "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25j!!==", version), 400},
		{"key without padding", lines(get, connection, upgrade, "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ", version), 400},
		{"two keys", lines(get, connection, upgrade, key, key, version), 400},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := CheckUpgrade(parsed(t, tt.in))
			switch {
			case err == nil && tt.want != 0:
				t.Errorf("let pass, want %d", tt.want)
			case err != nil && (err.Status != tt.want || err.Reason != http1.ReasonPhrase(tt.want)):
				t.Errorf("got %v, want %d", err, tt.want)
			}
		})
	}
}

var browserHandshake = []byte(head("GET /echo?.kl=Y HTTP/1.1", "Host: Localhost:8001", "Connection: keep-alive, Upgrade", "Pragma: no-cache",
	"Cache-Control: no-cache", "User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
	"Upgrade: websocket", "Origin: http://localhost:8001", "Sec-WebSocket-Version: 13", "Accept-Encoding: gzip, deflate, br, zstd",
	"Accept-Language: en-US,en;q=0.9", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
	"Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits", "Sec-WebSocket-Protocol: x-kaazing-handshake"))

func TestHandshakeAllocations(t *testing.T) {
	var r http1.Request
	var redirect http1.Reply
	var out []byte
	date, server := []byte("Sun, 22 Nov 2026 11:00:00 GMT"), []byte("Kaazing Gateway")
	cors := []http1.Field{field("Access-Control-Allow-Origin", "http://localhost:8001"), field("Access-Control-Allow-Credentials", "true")}
	allocs := testing.AllocsPerRun(100, func() {
		n, err := r.Parse(browserHandshake, http1.Limits{})
		if n != len(browserHandshake) || err != nil || CheckUpgrade(&r) != nil {
			t.Fatal(n, err)
		}
		if _, ok := r.QueryParam(".kl"); !ok {
			t.Fatal("no .kl")
		}
		a := Answer{Protocol: "x", Headers: cors, Server: []byte("Kaazing Gateway"), Date: date}
		out = a.Append(out[:0], &r)
		redirect.Reset()
		redirect.Status, redirect.Server, redirect.Date = 302, server, date
		redirect.Fields, redirect.Cookies = append(redirect.Fields, cors...), append(redirect.Cookies, date)
		out = redirect.Append(out[:0])
	})
	if allocs != 0 {
		t.Errorf("%v allocations per handshake, want 0", allocs)
	}
}

func BenchmarkHandshake(b *testing.B) {
	var r http1.Request
	var out []byte
	date := bytes.Repeat([]byte{'d'}, 29)
	b.ReportAllocs()
	for b.Loop() {
		if n, err := r.Parse(browserHandshake, http1.Limits{}); n == 0 || err != nil || CheckUpgrade(&r) != nil {
			b.Fatal(err)
		}
		a := Answer{Server: []byte("Kaazing Gateway"), Date: date}
		out = a.Append(out[:0], &r)
	}
}
