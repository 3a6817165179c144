package http1

import (
	"bufio"
	"bytes"
	"net/http"
	"strings"
	"testing"
)

func TestResponseParse(t *testing.T) {
	tests := []struct {
		name   string
		in     string
		status int // 0 = error, -1 = more bytes needed
	}{
		{"ok", head("HTTP/1.1 200 OK", "Content-Length: 5") + "12345", 200},
		{"empty reason", head("HTTP/1.1 200 ", "Connection: close"), 200},
		{"no reason", head("HTTP/1.1 200"), 200},
		{"1.0", head("HTTP/1.0 404 Not Found"), 404},
		{"chunked", head("HTTP/1.1 200 OK", "Transfer-Encoding: chunked"), 200},
		{"interim", head("HTTP/1.1 103 Early Hints", "Link: x"), 103},
		{"nothing", "", -1},
		{"cut in the version", "HTTP/1", -1},
		{"cut in the status", "HTTP/1.1 20", -1},
		{"cut behind the status", "HTTP/1.1 200", -1},
		{"cut in a header", "HTTP/1.1 200 OK\r\nA: b", -1},
		{"cut in the blank line", "HTTP/1.1 200 OK\r\n\r", -1},
		{"HTTP/2", "HTTP/2", 0},
		{"not HTTP", "ICY", 0},
		{"status of two digits", "HTTP/1.1 20 ", 0},
		{"status of four digits", "HTTP/1.1 2000", 0},
		{"status 099", "HTTP/1.1 099 ", 0},
		{"status 600", "HTTP/1.1 600 ", 0},
		{"bare LF", "HTTP/1.1 200 OK\n", 0},
		{"NUL in the reason", "HTTP/1.1 200 \x00", 0},
		{"obs-fold", "HTTP/1.1 200 OK\r\nA: b\r\n c", 0},
		{"blank before the colon", "HTTP/1.1 200 OK\r\nA : b", 0},
		{"two lengths", head("HTTP/1.1 200 OK", "Content-Length: 5", "Content-Length: 5"), 0},
		{"bad length", head("HTTP/1.1 200 OK", "Content-Length: -5"), 0},
		{"both framings", head("HTTP/1.1 200 OK", "Content-Length: 5", "Transfer-Encoding: chunked"), 0},
		{"two codings", head("HTTP/1.1 200 OK", "Transfer-Encoding: chunked", "Transfer-Encoding: chunked"), 0},
		{"other coding", head("HTTP/1.1 200 OK", "Transfer-Encoding: gzip"), 0},
		{"too many headers", "HTTP/1.1 200 OK\r\n" + strings.Repeat("a: b\r\n", 257), 0},
		{"too big", "HTTP/1.1 200 " + strings.Repeat("x", 65536), 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var r Response
			n, err := r.Parse([]byte(tt.in), Limits{})
			switch {
			case err != nil:
				if tt.status != 0 {
					t.Errorf("refused: %v", err)
				}
			case n == 0:
				if tt.status != -1 {
					t.Error("wants more bytes")
				}
			case r.Status != tt.status:
				t.Errorf("status %d, want %d", r.Status, tt.status)
			}
			for i := range min(len(tt.in), 200) {
				m, e := r.Parse([]byte(tt.in[:i]), Limits{})
				if m != 0 && m != n || e != nil && err == nil {
					t.Fatalf("prefix of %d: %d, %v; whole %d, %v", i, m, e, n, err)
				}
			}
		})
	}
}

// FuzzResponse compares with net/http as FuzzRequest does. net/http ignores
// lengths that contradict a bodiless status, so framing is compared for 200 only.
func FuzzResponse(f *testing.F) {
	f.Add([]byte(head("HTTP/1.1 101 Web Socket Protocol Handshake", "Upgrade: websocket", "Connection: Upgrade")))
	f.Add([]byte(head("HTTP/1.1 200 OK", "Content-Length: 5")))
	f.Add([]byte(head("HTTP/1.1 200", "Transfer-Encoding: chunked", "Sec-WebSocket-Extensions: a; b=\"c\", d")))
	f.Fuzz(func(t *testing.T, in []byte) {
		var r Response
		n, err := r.Parse(in, Limits{MaxBytes: 1000, MaxHeaders: 20})
		if err != nil || n == 0 {
			return
		}
		std, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(in[:n])), nil)
		if err != nil {
			t.Fatalf("net/http refuses %q: %v", in[:n], err)
		}
		if std.StatusCode != r.Status || std.ProtoMinor != r.Minor {
			t.Fatalf("status %d 1.%d, net/http %s", r.Status, r.Minor, std.Status)
		}
		if r.Status == 200 && !r.Chunked && r.ContentLength != std.ContentLength {
			t.Fatalf("length %d, net/http %d", r.ContentLength, std.ContentLength)
		}
		for _, line := range r.Headers() {
			if v := std.Header.Values(string(line.Name)); len(v) > 0 && !strings.Contains(strings.Join(v, "\n"), string(line.Value)) {
				t.Fatalf("header %s = %q, net/http %q", line.Name, line.Value, v)
			}
		}
	})
}
