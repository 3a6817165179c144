package cookies

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestOpOf(t *testing.T) {
	for path, want := range map[string]Op{
		"/echo/;api/get-cookies":       Get,
		"/a/b/;api/set-cookies":        Set,
		"/;api/delete-cookies":         Delete,
		"/echo/;api/set-cookies&.kn=1": Set,
		"/echo/;api/other":             Unknown,
		"/echo/;api/":                  Unknown,
		"/echo/;api":                   Unknown,
		"/echo":                        Unknown,
	} {
		if got := OpOf([]byte(path)); got != want {
			t.Errorf("OpOf(%q) = %v, want %v", path, got, want)
		}
	}
}

// Answers of protocol.md §1.10; heads and bodies with LF for CRLF.
func TestAnswer(t *testing.T) {
	const plain = "text/plain; charset=utf-8"
	const bad = `HTTP/1.1 400 Bad Request
Content-Type: text/html
Content-Length: 63

<html><head></head><body><h1>400 Bad Request</h1></body></html>`
	const gone = `HTTP/1.1 404 Not Found
Content-Type: text/html
Content-Length: 61

<html><head></head><body><h1>404 Not Found</h1></body></html>`
	ok := func(cookies ...string) string {
		s := "HTTP/1.1 200 OK\n"
		for _, c := range cookies {
			s += "Set-Cookie: " + c + "\n"
		}
		return s + "Content-Length: 0\n\n"
	}
	for _, tt := range []struct {
		name     string
		op       Op
		ct, body string
		want     string
	}{
		{"set", Set, plain, "a=1; Path=/\nb=2; HttpOnly; Secure", ok("a=1; Path=/", "b=2; HttpOnly; Secure")},
		{"set, last line ended", Set, "TEXT/PLAIN", "a=1\n", ok("a=1")},
		{"set nothing", Set, plain, "", ok()},
		{"set strips domain", Set, plain, "a=1; domain=.example.com;Path=/ ;DOMAIN", ok("a=1; Path=/")},
		{"delete", Delete, plain, "a=; Max-Age=0; Domain=x", ok("a=; Max-Age=0")},
		{"get", Get, "", ">|<", "HTTP/1.1 200 OK\nContent-Type: text/plain; charset=UTF-8\nContent-Length: 0\n\n"},
		{"other", Unknown, plain, "", gone},
		{"no type", Set, "", "a=1", bad},
		{"other type", Set, "text/html", "a=1", bad},
		{"other type on delete", Delete, "application/octet-stream", "a=1", bad},
		{"affinity", Set, plain, "a=1\ngwha-YZo3oS_B=1", bad},
		{"affinity, host", Set, plain, "__host-GWHA-x=1", bad},
		{"affinity, secure", Delete, plain, " __Secure-gwha-x =1", bad},
		{"no name", Set, plain, "=1", bad},
		{"no value", Set, plain, "a", bad},
		{"bad name", Set, plain, "a b=1", bad},
		{"control byte", Set, plain, "a=1\x00", bad},
		{"bare CR", Set, plain, "a=1\rSet-Cookie: b=2", bad},
		{"too large", Set, plain, "a=" + strings.Repeat("x", maxBody), bad},
		{"too many", Set, plain, strings.Repeat("a=1\n", maxLines+1), bad},
		{"full", Set, plain, strings.Repeat("a=1\n", maxLines), ok(strings.Fields(strings.Repeat("a=1 ", maxLines))...)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var r http1.Reply
			body := []byte(strings.ReplaceAll(tt.body, "\n", "\r\n"))
			before := bytes.Clone(body)
			Answer(&r, tt.op, new(Sender), []byte(tt.ct), body)
			got := strings.ReplaceAll(string(r.Append(nil)), "\r\n", "\n")
			if got != tt.want {
				t.Errorf("got\n%s\nwant\n%s", got, tt.want)
			}
			if !bytes.Equal(body, before) {
				t.Error("the body was changed")
			}
		})
	}
}

func TestPreflight(t *testing.T) {
	var r http1.Reply
	Preflight(&r, []byte("http://node1.example.com:8081/echo"), []byte("a=1; b=2"))
	want := strings.ReplaceAll(`HTTP/1.1 200 OK
Content-Type: text/plain;charset=UTF-8
Location: http://node1.example.com:8081/echo
Content-Length: 8

a=1; b=2`, "\n", "\r\n")
	if got := string(r.Append(nil)); got != want {
		t.Errorf("got %q want %q", got, want)
	}
}

func FuzzValues(f *testing.F) {
	f.Add([]byte("a=1; Path=/\r\nb=2; Domain=x\r\n"))
	f.Fuzz(func(t *testing.T, body []byte) {
		list, ok := values([]byte("text/plain"), body)
		if !ok && list != nil {
			t.Fatal("values of a refused body")
		}
		for _, v := range list {
			if bytes.ContainsAny(v, "\r\n\x00") || bytes.Contains(bytes.ToLower(v), []byte("; domain=")) || isAffinity(v) {
				t.Fatalf("value %q", v)
			}
		}
	})
}
