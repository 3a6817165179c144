package dial

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

func proxyAt(t *testing.T, uri string) *forwardProxy {
	t.Helper()
	p, err := proxyTo(&conf.Meeting{Proxy: testkit.Must(url.Parse(uri))})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestProxyTo(t *testing.T) {
	for uri, want := range map[string]string{"http://proxy.test": "proxy.test:80", "http://joe:a@proxy.test:3128/": "proxy.test:3128", "http://[::1]:8": "[::1]:8"} {
		if got := proxyAt(t, uri).at.Authority(); got != want {
			t.Errorf("%s is at %s, want %s", uri, got, want)
		}
	}
	if p, err := proxyTo(&conf.Meeting{Direct: true}); p != nil || err != nil {
		t.Errorf("a place that is reached directly: %v, %v", p, err)
	}
	_, err := proxyTo(&conf.Meeting{Proxy: testkit.Must(url.Parse("socks5://joe:hidden@proxy.test:1080"))})
	if err == nil || strings.Contains(err.Error(), "hidden") {
		t.Errorf("a proxy that speaks no HTTP: %v", err)
	}
}

// Nothing is decided before the head of the answer has ended.
func TestAnswersOfAProxy(t *testing.T) {
	p := proxyAt(t, "http://proxy.test:3128")
	for answer, want := range map[string]string{
		"HTTP/1.1 200 Connection established\r\n\r\n":                        "",
		"HTTP/1.0 200 OK\r\nProxy-Agent: old\r\n\r\n":                        "",
		"HTTP/1.1 407 Who?\r\nProxy-Authenticate: Basic realm=\"a\"\r\n\r\n": "credentials are missing or wrong",
		"HTTP/1.1 403 Not there\r\nContent-Length: 0\r\n\r\n":                "403 Not there",
	} {
		for n := range len(answer) {
			if whole, err := p.answered([]byte(answer[:n])); whole || err != nil {
				t.Fatalf("%q: whole %v, %v", answer[:n], whole, err)
			}
		}
		whole, err := p.answered([]byte(answer))
		if !whole || (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || secrets.Hide(err.Error()) != err.Error()) {
			t.Errorf("%q: whole %v, %v; want %q", answer, whole, err, want)
		}
	}
	for _, answer := range []string{"SSH-2.0-other\r\n\r\n", "HTTP/1.1 200 OK\r\nA: " + strings.Repeat("a", 64<<10)} {
		if whole, err := p.answered([]byte(answer)); !whole || err == nil {
			t.Errorf("%.30q: whole %v, %v", answer, whole, err)
		}
	}
}

// The proxy is given the name and the password as they are, not as a URL has to write them.
func TestAskAProxy(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	asked := make(chan *http.Request, 1)
	go func() {
		defer theirs.Close()
		r, _ := http.ReadRequest(bufio.NewReader(theirs))
		asked <- r
		for _, part := range []string{"HTTP/1.1 2", "00 OK\r\n\r", "\n"} {
			_, _ = io.WriteString(theirs, part)
		}
	}()
	if err := proxyAt(t, "http://joe:a%40b@proxy.test").ask(ours, "outer.test:443"); err != nil {
		t.Fatal(err)
	}
	if r := <-asked; r.Method != "CONNECT" || r.RequestURI != "outer.test:443" || r.Header.Get("Proxy-Authorization") != "Basic am9lOmFAYg==" {
		t.Errorf("asked %+v", r)
	}
}
