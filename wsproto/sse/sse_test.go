package sse

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto/wse"
)

const (
	testID = "abcdefghijklmnopqrstuvwxyz012345"
	date   = "Fri, 02 Jan 2026 00:00:00 GMT"
)

func TestAppend(t *testing.T) {
	id, _ := wse.ParseID([]byte(testID))
	for _, tt := range []struct{ name, got, want string }{
		{"7 example", string(AppendData(nil, []byte("Hello, world"))), "data:Hello, world\n\n"},
		{"7 example, bytes", fmt.Sprintf("% X", AppendData(nil, []byte("Hello, world"))),
			"64 61 74 61 3A 48 65 6C 6C 6F 2C 20 77 6F 72 6C 64 0A 0A"},
		{"7 head example", string(AppendData(AppendLocation(nil, AppendSessionURL(nil, []byte("http://localhost:8000/sse"), &id)),
			[]byte("Kobe is greater than Griffen"))),
			"location:http://localhost:8000/sse;s/" + testID + "\n\ndata:Kobe is greater than Griffen\n\n"},
		{"7 trailing LF", string(AppendData(nil, []byte("x\n"))), "data:x\ndata:\n\n"},
		{"7 LF", string(AppendData(nil, []byte("a\nb\n\nc"))), "data:a\ndata:b\ndata:\ndata:c\n\n"},
		{"7 CR", string(AppendData(nil, []byte("a\rb\r"))), "data:a\ndata:b\ndata:\n\n"},
		{"7 CRLF", string(AppendData(nil, []byte("a\r\nb\n\rc"))), "data:a\ndata:b\ndata:\ndata:c\n\n"},
		{"empty", string(AppendData(nil, nil)), "data:\n\n"},
		{"a leading blank is kept", string(AppendData(nil, []byte(" :x\n  y\n "))), "data:  :x\ndata:   y\ndata:  \n\n"},
		{"no injection", string(AppendLocation(nil, []byte("u\rv\r\ndata:x"))), "location:u v  data:x\n\n"},
		{"7 reconnect", string(AppendReconnect(nil, nil)), "reconnect\n\n"},
		{"7 https redirect", string(AppendReconnect(nil, []byte("https://h/"))), "location:https://h/\nreconnect\n\n"},
		{"7 keep-alive", string(AppendKeepAlive(nil)), ":\n\n"},
		{"7 close", string(AppendRetry(nil, CloseRetry)), "retry:60000\n\n"},
		{"7 block padding", string(AppendBlockPadding(nil)), ":" + strings.Repeat(" ", 4093) + "\n\n"},
		{"7 padding", string(AppendPadding(nil, 3, 10)), ":    \n\n"},
		{"7 no padding", string(AppendPadding(nil, 8, 10)), ""},
	} {
		if tt.got != tt.want {
			t.Errorf("%s:\ngot  %q\nwant %q", tt.name, tt.got, tt.want)
		}
	}
}

func TestHeadGolden(t *testing.T) {
	var r http1.Reply
	Head(&r, &wse.Params{})
	r.Date, r.Server = []byte(date), []byte("Kaazing Gateway")
	want := strings.ReplaceAll(`HTTP/1.1 200 OK
Cache-Control: no-cache
Connection: close
Content-Type: text/event-stream
Date: `+date+`
Server: Kaazing Gateway
X-Accel-Buffering: no
X-Content-Type-Options: nosniff

`, "\n", "\r\n")
	if got := string(r.Append(nil)); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestParsePath(t *testing.T) {
	for _, tt := range []struct {
		path, service, params string
		session, ok           bool
	}{
		{"/sse", "/sse", "", false, true},
		{"/sse;s/" + testID, "/sse", "", true, true},
		{"/sse&.kb=512", "/sse", ".kb=512", false, true},
		{"/sse;s/" + testID + "&.kb=512&x", "/sse", ".kb=512&x", true, true},
		{"/sse;s/", "/sse", "", true, false},
		{"/sse;s/short", "/sse", "", true, false},
		{"/sse;s/" + testID + "/x", "/sse", "", true, false},
	} {
		p, ok := ParsePath([]byte(tt.path))
		if string(p.Service) != tt.service || string(p.Params) != tt.params || p.Session != tt.session || ok != tt.ok {
			t.Errorf("ParsePath(%q) = %+v, %v", tt.path, p, ok)
		}
	}
}

func TestAppendAllocs(t *testing.T) {
	dst, msg := make([]byte, 0, 8192), []byte("one\ntwo\r\nthree")
	if n := testing.AllocsPerRun(100, func() {
		dst = AppendBlockPadding(AppendRetry(AppendKeepAlive(AppendReconnect(AppendData(dst[:0], msg), msg)), 5))
	}); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}
