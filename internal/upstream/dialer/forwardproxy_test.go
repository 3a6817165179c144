package dialer

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// Nothing is decided before the head of the answer has ended.
func TestAnswersOfAProxy(t *testing.T) {
	p := &ForwardProxy{Name: "proxy.test:3128"}
	for answer, want := range map[string]string{
		"HTTP/1.1 200 Connection established\r\n\r\n":                        "",
		"HTTP/1.0 200 OK\r\nProxy-Agent: old\r\n\r\n":                        "",
		"HTTP/1.1 407 Who?\r\nProxy-Authenticate: Basic realm=\"a\"\r\n\r\n": "credentials are missing or wrong",
		"HTTP/1.1 403 Not there\r\nContent-Length: 0\r\n\r\n":                "403 Not there",
	} {
		for n := range len(answer) {
			if whole, err := p.parseResponse([]byte(answer[:n])); whole || err != nil {
				t.Fatalf("%q: whole %v, %v", answer[:n], whole, err)
			}
		}
		whole, err := p.parseResponse([]byte(answer))
		if !whole || (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || secrets.Hide(err.Error()) != err.Error()) {
			t.Errorf("%q: whole %v, %v; want %q", answer, whole, err, want)
		}
	}
	for _, answer := range []string{"SSH-2.0-other\r\n\r\n", "HTTP/1.1 200 OK\r\nA: " + strings.Repeat("a", 64<<10)} {
		if whole, err := p.parseResponse([]byte(answer)); !whole || err == nil {
			t.Errorf("%.30q: whole %v, %v", answer, whole, err)
		}
	}
}

// The proxy is given the name and the password as they are, not as a URL has to write them.
func TestAskAProxy(t *testing.T) {
	asked := make(chan *http.Request, 1)
	addr := serve(t, func(c net.Conn) {
		r, _ := http.ReadRequest(bufio.NewReader(c))
		asked <- r
		for _, part := range []string{"HTTP/1.1 2", "00 OK\r\n\r", "\n"} {
			_, _ = io.WriteString(c, part)
		}
		_, _ = io.Copy(io.Discard, c)
	})
	proxy := &ForwardProxy{User: url.UserPassword("joe", "a@b"), Target: "outer.test:443"}
	mustDial(t, newEngine(t), session.DialInfo{Addr: addr, Path: &Path{Proxy: proxy}})
	if r := <-asked; r.Method != "CONNECT" || r.RequestURI != "outer.test:443" || r.Header.Get("Proxy-Authorization") != "Basic am9lOmFAYg==" {
		t.Errorf("asked %+v", r)
	}
}
