package backends

import (
	"net/url"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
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
