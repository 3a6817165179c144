package front

import (
	"strings"
	"testing"
)

// A response announces the close exactly once if the connection closes after it, and otherwise never. In an envelope, only
// the outer response does.
func TestResponseAnnouncesClose(t *testing.T) {
	const cookies, wrapped = "/echo/;e/cookies", "X-Origin: http://localhost:8001\r\n"
	get := func(target, headers string) string {
		return "GET " + target + " HTTP/1.1\r\n" + host + headers + "\r\n"
	}
	for _, tt := range []struct {
		name, request string
		wantsClose    bool
	}{
		{"keep-alive", get(cookies, ""), false},
		{"keep-alive in an envelope", get(cookies, wrapped), false},
		{"client closes", get(cookies, "Connection: close\r\n"), true},
		{"client closes in an envelope", get(cookies, wrapped+"Connection: close\r\n"), true},
		{"HTTP/1.0", "GET " + cookies + " HTTP/1.0\r\n" + host + "\r\n", true},
		{"no service", get("/other", ""), true},
		{"no service in an envelope", get("/other", wrapped), true},
		{"no service for a handshake", strings.Replace(upgradeHead, "/echo", "/other", 1), false},
		{"refused origin", get(cookies, "Origin: http://evil\r\n"), true},
		{"not upgraded", get("/echo", "Connection: close\r\n"), true},
		{"unread body", "POST /echo HTTP/1.1\r\n" + host + "Content-Length: 5\r\n\r\n", true},
		{"malformed", "GET /echo HTTP/1.1\r\n\r\n", true},
		{"health check", "OPTIONS * HTTP/1.1\r\n" + host + "\r\n", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := newTestWorker()
			c := httpRequest(w, originRoute(), tt.request)
			head, body, _ := strings.Cut(c.text(), "\r\n\r\n")
			want := 0
			if tt.wantsClose {
				want = 1
			}
			if c.closed != tt.wantsClose || strings.Count(head, "close") != want || strings.Contains(body, "Connection:") {
				t.Errorf("closed is %v, want %v, after %q", c.closed, tt.wantsClose, c.text())
			}
		})
	}
}

func TestDrainEndsKeepAliveOfOwnResponses(t *testing.T) {
	handshakeWith := func(header string) string { return strings.Replace(upgradeHead, host, host+header, 1) }
	for name, request := range map[string]string{
		"no route":       strings.Replace(upgradeHead, "/echo", "/other", 1),
		"refused origin": handshakeWith("Origin: http://evil\r\n"),
		"wrong version":  strings.Replace(upgradeHead, "Version: 13", "Version: 99", 1),
		"plain request":  "GET /echo/;e/cookies HTTP/1.1\r\n" + host + "\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newTestWorker()
			for _, isLeaving := range []bool{false, true} {
				w.DrainBegun.Store(isLeaving)
				c := httpRequest(w, originRoute(), request)
				if c.closed != isLeaving || strings.Contains(c.text(), "Connection: close") != isLeaving {
					t.Errorf("leaving is %v, and closed is %v after %q", isLeaving, c.closed, c.text())
				}
			}
		})
	}
}

func TestDrainKeepsConnectionOfEmulatedWebSocket(t *testing.T) {
	w, _ := newTestWorker()
	w.DrainBegun.Store(true)
	c := httpRequest(w, originRoute(), "GET /echo/;e/cbm HTTP/1.1\r\n"+host+"\r\n")
	if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 201") || c.closed || strings.Contains(got, "Connection: close") {
		t.Errorf("closed is %v after %q", c.closed, got)
	}
}
