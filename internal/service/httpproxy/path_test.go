package httpproxy

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// What lies below the accept path goes on as it was sent, however that path itself was written.
func TestBelow(t *testing.T) {
	for _, tt := range []struct{ accept, sent, want string }{
		{"/", "/", ""},
		{"/", "/x/y%20z", "x/y%20z"},
		{"/", "//x", "/x"},
		{"/a/", "/a/", ""},
		{"/a/", "/a/x", "x"},
		{"/a/", "/%61/x", "x"},
		{"/a/", "//a/x//y", "x//y"},
		{"/a/", "/a//x", "/x"},
		{"/a/", "/a/https://example.com/", "https://example.com/"},
		{"/a/", "/a/%2F/orders", "%2F/orders"},
		{"/a b/", "/a%20b/x%2fy", "x%2fy"},
		{"/a/b/", "/a///b/x", "x"},
	} {
		if got := string(http1.Below([]byte(tt.sent), tt.accept)); got != tt.want {
			t.Errorf("below(%q, %q) = %q, want %q", tt.sent, tt.accept, got, tt.want)
		}
	}
}

// Redirects and cookies name the host that the client used, where the accept leaves it open.
func TestAcceptCalledBy(t *testing.T) {
	for _, c := range []struct{ accept, host, uri, name string }{
		{"http://0.0.0.0:8000/a/", "GW.example.com:32000", "http://gw.example.com:32000/a/", "gw.example.com"},
		{"https://[::]/a/", "[fd00::7]", "https://[fd00::7]/a/", "fd00::7"},
		{"http://localhost:8000/", "127.0.0.1:8000", "http://127.0.0.1:8000/", "127.0.0.1"},
		{"http://localhost:8000/", "localhost:8000", "http://localhost:8000/", "localhost"},
		{"http://gw.example.com:80/", "other", "http://gw.example.com:80/", "gw.example.com"},
	} {
		a := newAccept(parse(t, c.accept))
		if got := a.calledBy(c.host); got.uri != c.uri || got.host != c.name {
			t.Errorf("%s called %s: %s, host %s; want %s, %s", c.accept, c.host, got.uri, got.host, c.uri, c.name)
		}
	}
}

// A back end sees no operator's pass, which browsers send to every port of a host.
func TestHiddenCookies(t *testing.T) {
	hidden := func(name []byte) bool { return strings.HasPrefix(string(name), "pass-") }
	for in, want := range map[string]string{
		"a=1; b=2": "a=1; b=2", "a=1; pass-1=x; b=2": "a=1; b=2", "pass-1=x": "", "pass-1=x;pass-2=y; c=pass-3": "c=pass-3", "": "",
		"pass-1=x, b=2": "pass-1=, b=2", "a=1, pass-1=x": "a=1", "a=1,pass-1=x,b=2; c=3,4": "a=1,b=2; c=3,4", "pass-1=x, pass-2=y; a=1": "a=1",
	} {
		if got := string(http1.WithoutCookies([]byte(in), hidden)); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
}
