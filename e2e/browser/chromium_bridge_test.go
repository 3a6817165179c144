//go:build linux

package browser

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// TestWithChromiumBridgePage has a page of another site speak with an echo by way of the page that 'kzfast init' makes, as
// KAAZING Gateway's JavaScript client does where WebSockets are blocked.
func TestWithChromiumBridgePage(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	ctx := chrome.NewBrowser(t)
	home := filepath.Join(r.Dir, "home")
	harness.Output(t, exec.Command(harness.Kzfast(t), "init", home))
	if err := os.WriteFile(filepath.Join(r.Dir, "page.txt"), []byte("for this site only"), 0o600); err != nil {
		t.Fatal(err)
	}
	site := harness.NewServer(t, r.Network+".9", nil)
	site.Stop()
	served := &http.Server{Addr: site.Addr, Handler: http.FileServer(http.Dir("testdata"))}
	go func() { _ = served.ListenAndServe() }()
	t.Cleanup(func() { served.Close() })

	backEnd := harness.NewServer(t, r.Network+".8", func(c net.Conn) {
		t.Error("the back end is asked for a page of another site, which it would take for its own")
		c.Close()
	})

	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "<cross-site-constraint>"+harness.Elements("allow-origin", "http://"+site.Addr)+"</cross-site-constraint>")+
		harness.Svc("closed", "echo", "ws", "/closed", "", "")+
		harness.Svc("pages", "directory", "http", "/", "", harness.Props("directory", r.Dir))+
		harness.Svc("site", "http.proxy", "http", "/site/", harness.Elements("connect", "http://"+backEnd.Addr+"/"), "")+
		"<kz:gateway>"+harness.Elements("kz:bridge.directory", filepath.Join(home, "web/bridge"))+"</kz:gateway>")
	chrome.Do(t, ctx, "open the site", chromedp.Navigate("http://"+site.Addr+"/bridge.html?gateway="+m.Addr()))
	chrome.Until(t, ctx, `document.title !== 'waits'`)
	chrome.See(t, ctx, `document.title`, `{"create":201,"upstream":200,"echo":true,"closed":403,"page":"","GET":403,"POST":403,"post":"not sent"}`)
}
