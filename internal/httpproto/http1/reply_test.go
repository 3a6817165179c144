package http1

import (
	"errors"
	"strings"
	"testing"
)

var testDate = []byte("Sun, 22 Nov 2026 11:00:00 GMT")

func field(name, value string) Field { return Field{[]byte(name), []byte(value)} }

// TestStatusPages pins the lengths of protocol.md §1.3.
func TestStatusPages(t *testing.T) {
	tests := []struct {
		status int
		reason string // "" = ours
		line   string
		body   int
	}{
		{400, "", "400 Bad Request", 63},
		{401, "", "401 Unauthorized", 64},
		{403, "", "403 Forbidden", 61},
		{404, "", "404 Not Found", 61},
		{404, "WebSocket Upgrade Failure", "404 WebSocket Upgrade Failure", 77},
		{405, "", "405 Method Not Allowed", 70},
		{414, "", "414 Request URI Too Long", 72},
		{426, "", "426 Upgrade Required", 68},
		{431, "", "431 Request Header Fields Too Large", 83},
		{500, "", "500 Internal Error", 66},
		{501, "", "501 Not Implemented", 67},
		{502, "", "502 Bad Gateway", 63},
		{503, "", "503 Service Unavailable", 71},
		{504, "", "504 Gateway Timeout", 67},
		{505, "", "505 Version Not Supported", 73},
		{508, "", "508 Loop detected", 65},
	}
	for _, tt := range tests {
		t.Run(tt.line, func(t *testing.T) {
			r := failed(tt.status, tt.reason)
			got := string(r.Append(nil))
			top, body, _ := strings.Cut(got, "\r\n\r\n")
			wantTop := "HTTP/1.1 " + tt.line + "\r\nContent-Type: text/html\r\nContent-Length: " + itoa(tt.body)
			if top != wantTop || len(body) != tt.body || body != "<html><head></head><body><h1>"+tt.line+"</h1></body></html>" {
				t.Errorf("got %q, want head %q and %d bytes", got, wantTop, tt.body)
			}
			r.Head = true
			if got := string(r.Append(nil)); got != wantTop+"\r\n\r\n" {
				t.Errorf("for HEAD %q, want %q", got, wantTop)
			}
		})
	}
}

func failed(status int, reason string, fields ...Field) Reply {
	r := Reply{Fields: fields}
	r.Fail(status, reason)
	return r
}

func itoa(n int) string {
	if n < 10 {
		return string(rune('0' + n))
	}
	return itoa(n/10) + string(rune('0'+n%10))
}

func TestReply(t *testing.T) {
	tests := []struct {
		name  string
		reply Reply
		want  string
	}{
		{"unknown authority", failed(404, ""),
			"HTTP/1.1 404 Not Found\r\nContent-Type: text/html\r\nContent-Length: 61\r\n\r\n<html><head></head><body><h1>404 Not Found</h1></body></html>"},
		{"redirect of §4.5 a", Reply{Status: 302, Fields: []Field{field("location", "http://node1.example.com:8081/echo")}, Server: []byte("Kaazing Gateway"), Date: testDate},
			"HTTP/1.1 302 Found\r\nDate: Sun, 22 Nov 2026 11:00:00 GMT\r\nlocation: http://node1.example.com:8081/echo\r\nServer: Kaazing Gateway\r\nContent-Length: 0\r\n\r\n"},
		{"redirect with affinity", Reply{Status: 302, Fields: []Field{field("location", "l")}, Server: []byte("S"), Date: []byte("D"), Cookies: [][]byte{[]byte("a=b")}},
			"HTTP/1.1 302 Found\r\nDate: D\r\nlocation: l\r\nServer: S\r\nSet-Cookie: a=b\r\nContent-Length: 0\r\n\r\n"},
		{"WSE create of §6.3", Reply{Status: 201, Fields: []Field{field("X-WebSocket-Protocol", "x"), field("Content-Type", "text/plain;charset=UTF-8"), field("Cache-Control", "no-cache")},
			Server: []byte("Kaazing Gateway"), Date: testDate, Body: []byte("body\n"), Length: LengthSorted},
			"HTTP/1.1 201 Created\r\nCache-Control: no-cache\r\nContent-Length: 5\r\nContent-Type: text/plain;charset=UTF-8\r\nDate: Sun, 22 Nov 2026 11:00:00 GMT\r\nServer: Kaazing Gateway\r\nX-WebSocket-Protocol: x\r\n\r\nbody\n"},
		{"challenge of §3.5", failed(401, "", field("WWW-Authenticate", "Application Token")),
			"HTTP/1.1 401 Unauthorized\r\nContent-Type: text/html\r\nWWW-Authenticate: Application Token\r\nContent-Length: 64\r\n\r\n<html><head></head><body><h1>401 Unauthorized</h1></body></html>"},
		{"error without page", Reply{Status: 400, Reason: "WebSocket-Version not supported", Body: []byte{}},
			"HTTP/1.1 400 WebSocket-Version not supported\r\nContent-Length: 0\r\n\r\n"},
		{"not modified", Reply{Status: 304, Fields: []Field{field("ETag", "\"x\"")}}, "HTTP/1.1 304 Not Modified\r\nETag: \"x\"\r\n\r\n"},
		{"no content", Reply{Status: 204, Body: []byte("x")}, "HTTP/1.1 204 No Content\r\n\r\n"},
		{"empty", Reply{Status: 200}, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"},
		{"head of a body", Reply{Status: 200, Body: []byte("12345"), Head: true}, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"},
		{"cookies last", Reply{Status: 200, Fields: []Field{field("set-cookie", "a=1"), field("X-Y", "z"), field("Set-Cookie", "b=2"), field("Age", "1")}},
			"HTTP/1.1 200 OK\r\nAge: 1\r\nX-Y: z\r\nset-cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 0\r\n\r\n"},
		{"unknown status", Reply{Status: 299}, "HTTP/1.1 299 \r\nContent-Length: 0\r\n\r\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := string(tt.reply.Append(nil)); got != tt.want {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
		})
	}
	many := Reply{Status: 200}
	for i := range 30 {
		many.Fields = append(many.Fields, field("X-"+string(rune('a'+(29-i)%26)), itoa(i)))
	}
	before := len(many.Fields)
	if got := string(many.Append(nil)); strings.Count(got, "\r\n") != 33 || len(many.Fields) != before || string(many.Fields[0].Name) != "X-d" {
		t.Errorf("30 headers: %q", got)
	}
}

func TestRefuse(t *testing.T) {
	err := &StatusError{Status: 426, Reason: ReasonPhrase(426), Err: errors.New("WebSocket version is not 13"),
		Headers: []Field{field("Connection", "Upgrade"), field("Sec-WebSocket-Version", "13"), field("Upgrade", "websocket")}}
	want := "HTTP/1.1 426 Upgrade Required\r\nConnection: Upgrade\r\nContent-Type: text/html\r\nDate: D\r\nSec-WebSocket-Version: 13\r\n" +
		"Server: S\r\nUpgrade: websocket\r\nContent-Length: 68\r\n\r\n<html><head></head><body><h1>426 Upgrade Required</h1></body></html>"
	r := Reply{Server: []byte("S"), Date: []byte("D")}
	r.Refuse(err)
	if got := string(r.Append(nil)); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	r = Reply{Fields: []Field{field("Access-Control-Allow-Origin", "o")}}
	r.Refuse(err)
	if got := string(r.Append(nil)); !strings.HasPrefix(got, "HTTP/1.1 426 Upgrade Required\r\nAccess-Control-Allow-Origin: o\r\nConnection: Upgrade\r\n") {
		t.Errorf("with an extra line %q", got)
	}
	if got := string(AppendField(nil, "A", []byte("b"))); got != "A: b\r\n" {
		t.Errorf("AppendField = %q", got)
	}
	if !errors.Is(err, err.Err) {
		t.Error("cause is hidden")
	}
	if got := err.Error(); got != "426 Upgrade Required: WebSocket version is not 13" {
		t.Errorf("error is %q", got)
	}
}

func TestValueCannotSplit(t *testing.T) {
	r := Reply{Status: 200, Fields: []Field{{Name: []byte("Location"), Value: []byte("x\r\nSet-Cookie: a=b\x00")}}}
	want := "HTTP/1.1 200 OK\r\nLocation: x  Set-Cookie: a=b \r\nContent-Length: 0\r\n\r\n"
	if got := string(r.Append(nil)); got != want {
		t.Errorf("got %q want %q", got, want)
	}
}
