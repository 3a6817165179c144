package wsproto

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

const sampleKey = "dGhlIHNhbXBsZSBub25jZQ=="

func TestKey(t *testing.T) {
	if got := Key([16]byte([]byte("the sample nonce"))); got != sampleKey {
		t.Errorf("Key = %s, want %s", got, sampleKey)
	}
}

func TestHandshakeAppend(t *testing.T) {
	h := Handshake{Host: "localhost:8001", Target: "/echo?.kl=Y", Key: sampleKey, Origin: "http://localhost:8001",
		Protocols: []string{"x-kaazing-handshake", "chat"}, Cookie: "a=b",
		Headers: []http1.Field{field("Authorization", "Token 1")}}
	got, err := h.Append(nil)
	want := head("GET /echo?.kl=Y HTTP/1.1", "Host: localhost:8001", "Connection: Upgrade", "Upgrade: websocket", "Origin: http://localhost:8001",
		"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: "+sampleKey, "Sec-WebSocket-Protocol: x-kaazing-handshake, chat",
		"Cookie: a=b", "Authorization: Token 1")
	if err != nil || string(got) != want {
		t.Errorf("got %v\n%q, want\n%q", err, got, want)
	}
	if err := CheckUpgrade(parsed(t, string(got))); err != nil {
		t.Errorf("our server refuses it: %v", err)
	}
	h = Handshake{Host: "h", Key: sampleKey, Protocols: []string{"amqp/0.9.1"}}
	if got, err = h.Append(nil); err != nil || !bytes.Contains(got, []byte("Sec-WebSocket-Protocol: amqp/0.9.1\r\n")) {
		t.Errorf("a name in use that is no token: %v %q", err, got)
	}
	h = Handshake{Host: "H", Key: sampleKey}
	got, err = h.Append(nil)
	if err != nil || CheckUpgrade(parsed(t, string(got))) != nil || !bytes.HasPrefix(got, []byte("GET / HTTP/1.1\r\nHost: H\r\n")) {
		t.Errorf("shortest: %v %q", err, got)
	}
}

func TestHandshakeRefusesBadParts(t *testing.T) {
	tests := []struct {
		name   string
		change func(*Handshake)
	}{
		{"no host", func(h *Handshake) { h.Host = "" }},
		{"line end in the host", func(h *Handshake) { h.Host = "h\r\nX: y" }},
		{"userinfo", func(h *Handshake) { h.Host = "u@h" }},
		{"no key", func(h *Handshake) { h.Key = "" }},
		{"relative target", func(h *Handshake) { h.Target = "x" }},
		{"blank in the target", func(h *Handshake) { h.Target = "/a b" }},
		{"line end in the target", func(h *Handshake) { h.Target = "/a\r\n" }},
		{"line end in Origin", func(h *Handshake) { h.Origin = "o\r\nX: y" }},
		{"NUL in Cookie", func(h *Handshake) { h.Cookie = "a\x00" }},
		{"list as a subprotocol", func(h *Handshake) { h.Protocols = []string{"a, b"} }},
		{"subprotocol with a blank", func(h *Handshake) { h.Protocols = []string{"a b"} }},
		{"subprotocol with a line end", func(h *Handshake) { h.Protocols = []string{"a\r\nX: y"} }},
		{"empty subprotocol", func(h *Handshake) { h.Protocols = []string{""} }},
		{"bad header name", func(h *Handshake) { h.Headers = []http1.Field{field("A b", "c")} }},
		{"bad header value", func(h *Handshake) { h.Headers = []http1.Field{field("A", "c\r\nd")} }},
		{"second Host", func(h *Handshake) { h.Headers = []http1.Field{field("host", "g")} }},
		{"content", func(h *Handshake) { h.Headers = []http1.Field{field("Content-Length", "3")} }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			h := Handshake{Host: "h", Target: "/", Key: sampleKey}
			tt.change(&h)
			if got, err := h.Append([]byte("kept")); err == nil || string(got) != "kept" {
				t.Errorf("wrote %q, %v", got, err)
			}
		})
	}
}

func TestHandshakeCheck(t *testing.T) {
	const status, connection, upgrade, accept = "HTTP/1.1 101 Switching Protocols", "Connection: Upgrade", "Upgrade: websocket",
		"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
	tests := []struct {
		name     string
		in       string
		protocol string
		ok       bool
	}{
		{"plain", head(status, connection, upgrade, accept), "", true},
		{"any case", head(status, "connection: foo, upgrade", "UPGRADE: WebSocket", accept), "", true},
		{"no reason", head("HTTP/1.1 101", connection, upgrade, accept), "", true},
		{"protocol", head(status, connection, upgrade, accept, "Sec-WebSocket-Protocol: b"), "b", true},
		{"200", head("HTTP/1.1 200 OK", connection, upgrade, accept), "", false},
		{"302", head("HTTP/1.1 302 Found", "Location: http://x/"), "", false},
		{"HTTP/1.0", head("HTTP/1.0 101 Switching Protocols", connection, upgrade, accept), "", false},
		{"no Upgrade", head(status, connection, accept), "", false},
		{"two Upgrades", head(status, connection, upgrade, upgrade, accept), "", false},
		{"Upgrade list", head(status, connection, "Upgrade: h2c, websocket", accept), "", false},
		{"no Connection", head(status, upgrade, accept), "", false},
		{"Connection close", head(status, "Connection: close", upgrade, accept), "", false},
		{"no Accept", head(status, connection, upgrade), "", false},
		{"wrong Accept", head(status, connection, upgrade, "Sec-WebSocket-Accept: S3pPLMBiTxaQ9kYGzzhZRbK+xOo="), "", false},
		{"two Accepts", head(status, connection, upgrade, accept, accept), "", false},
		{"protocol not offered", head(status, connection, upgrade, accept, "Sec-WebSocket-Protocol: c"), "", false},
		{"protocol in other case", head(status, connection, upgrade, accept, "Sec-WebSocket-Protocol: B"), "", false},
		{"two protocols", head(status, connection, upgrade, accept, "Sec-WebSocket-Protocol: a", "Sec-WebSocket-Protocol: b"), "", false},
		{"protocol list", head(status, connection, upgrade, accept, "Sec-WebSocket-Protocol: a, b"), "", false},
		{"empty protocol", head(status, connection, upgrade, accept, "Sec-WebSocket-Protocol:"), "", false},
		{"extension not offered", head(status, connection, upgrade, accept, "Sec-WebSocket-Extensions: z"), "", false},
		{"empty list of extensions", head(status, connection, upgrade, accept, "Sec-WebSocket-Extensions:"), "", true},
		{"garbled extension", head(status, connection, upgrade, accept, "Sec-WebSocket-Extensions: x; =1"), "", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var r http1.Response
			if n, err := r.Parse([]byte(tt.in), http1.Limits{}); n != len(tt.in) || err != nil {
				t.Fatalf("Parse = %d, %v", n, err)
			}
			h := Handshake{Host: "h", Key: sampleKey, Protocols: []string{"a", "b"}}
			protocol, err := h.Check(&r)
			if (err == nil) != tt.ok || protocol != tt.protocol {
				t.Errorf("Check = %q, %v; want %q, ok %v", protocol, err, tt.protocol, tt.ok)
			}
		})
	}
}

func TestHandshakeMeetsAnswer(t *testing.T) {
	h := Handshake{Host: "h", Key: Key([16]byte{1, 2, 3}), Protocols: []string{"p"}}
	out, err := h.Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	req := parsed(t, string(out))
	a := Answer{Protocol: "p", Server: []byte("S")}
	var r http1.Response
	if _, err := r.Parse(a.Append(nil, req), http1.Limits{}); err != nil {
		t.Fatal(err)
	}
	if p, err := h.Check(&r); p != "p" || err != nil {
		t.Errorf("Check = %q, %v", p, err)
	}
}

// FuzzHandshake checks that no response but a 101 opens a WebSocket.
func FuzzHandshake(f *testing.F) {
	f.Add([]byte(head("HTTP/1.1 101 Web Socket Protocol Handshake", "Upgrade: websocket", "Connection: Upgrade")))
	f.Add([]byte(head("HTTP/1.1 200 OK", "Content-Length: 5")))
	f.Add([]byte(head("HTTP/1.1 200", "Transfer-Encoding: chunked", "Sec-WebSocket-Extensions: a; b=\"c\", d")))
	f.Fuzz(func(t *testing.T, in []byte) {
		var r http1.Response
		if n, err := r.Parse(in, http1.Limits{MaxBytes: 1000, MaxHeaders: 20}); err != nil || n == 0 {
			return
		}
		h := Handshake{Host: "h", Key: sampleKey, Protocols: []string{"a"}}
		if _, err := h.Check(&r); err == nil && r.Status != 101 {
			t.Fatalf("status %d opens a WebSocket", r.Status)
		}
	})
}
