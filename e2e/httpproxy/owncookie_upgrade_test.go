//go:build linux

package httpproxy

import (
	"net"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The client's TLS ends at a trusted proxy, so only the request shows that the cookie must be Secure.
func TestCookieOfARequestThatIsOpenDuringAnUpgradeIsSecure(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	l, err := net.Listen("tcp4", r.Network+".240:0")
	if err != nil {
		t.Fatal(err)
	}
	arrived, upgraded := make(chan struct{}, 1), make(chan struct{})
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		if request.URL.Path == "/slow" {
			arrived <- struct{}{}
			<-upgraded
		}
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	r.Members[0].Install(harness.Kzfast(t))
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", harness.Elements("connect", "http://"+l.Addr().String()+"/"),
		harness.Props("kz:connect.cookie", "route")+harness.Options("kz:trusted.proxies", "127.0.0.0/8")))

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+m.Addr()+"/slow", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header = http.Header{"X-Forwarded-For": {"192.0.2.1"}, "X-Forwarded-Proto": {"https"}}
	cookies := make(chan []*http.Cookie, 1)
	go func() {
		defer close(cookies)
		if response, err := http.DefaultClient.Do(request); err == nil {
			_ = response.Body.Close()
			cookies <- response.Cookies()
		}
	}()
	harness.Await(t, arrived)
	m.Upgrade(m.Program, harness.Kzfast(t))
	close(upgraded)
	if got := harness.Await(t, cookies); len(got) != 1 || !got[0].Secure {
		t.Errorf("got the cookies %v, want one that is Secure", got)
	}
}
