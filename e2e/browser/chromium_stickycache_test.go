//go:build linux

package browser

import (
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// The backend's 304 has no Cache-Control. If the one that comes with the sticky cookie replaced the stored no-cache by
// less, the old Last-Modified would let the browser use its copy for months.
func TestWithChromiumStickyCookieKeepsRevalidation(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	l, err := net.Listen("tcp4", r.Network+".240:0")
	if err != nil {
		t.Fatal(err)
	}
	var release atomic.Int32
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/deploy" {
			release.Add(1)
		}
		tag := fmt.Sprintf(`"%d"`, release.Load())
		w.Header().Set("ETag", tag)
		if r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("Last-Modified", "Wed, 01 Jan 2020 00:00:00 GMT")
		_, _ = fmt.Fprint(w, release.Load())
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	properties := harness.Elements("kz:connect.cookie", "route", "kz:connect.cookie.httponly", "off")
	service := harness.Elements("name", "app", "accept", "http://app.example.com/", "connect", "http://"+l.Addr().String()+"/",
		"type", "http.proxy", "properties", properties)
	r.Run(0, harness.Elements("service", service+harness.Options("http.bind", r.Members[0].Addr())))

	var got string
	browser := chrome.Browser(t, "MAP app.example.com "+r.Members[0].Addr()+", MAP * ~NOTFOUND")
	chrome.Script(t, browser, "http://app.example.com/", `
		const load = async () => (await fetch('/app.js')).text();
		const first = await load();
		document.cookie = 'route=; Max-Age=0; Path=/';
		const second = await load(), isPinned = document.cookie.includes('route=');
		await fetch('/deploy');
		return [first, second, isPinned, await load()].join();`, &got)
	if want := "0,0,true,1"; got != want {
		t.Errorf("the releases and the cookie are %s, want %s", got, want)
	}
}
