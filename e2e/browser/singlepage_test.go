//go:build linux

package browser

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

const singlePage = `<!doctype html><title>orders</title><output></output><script type="module" src="/app.js"></script>`

// singlePageScript shows its address, and what the API, the WebSocket and a missing script respond.
const singlePageScript = `
const api = await (await fetch('/api' + location.pathname, { method: 'POST' })).text();
const missing = (await fetch('/missing.js')).status;
const socket = new WebSocket('wss://' + location.host + '/ws');
socket.onopen = () => socket.send('hello');
socket.onmessage = ({ data }) => { document.querySelector('output').value = [location.href, api, data, missing].join(', '); };`

// serveOrders runs the app's backend at a port of the lab's only host.
func serveOrders(t *testing.T, lab *harness.Lab, addr string) *http.Server {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.URL.Path, " for ", r.Header.Get("X-Real-IP"))
	})
	mux.HandleFunc("GET /ws", func(w http.ResponseWriter, r *http.Request) {
		c, _, _, err := ws.UpgradeHTTP(r, w)
		if err != nil {
			return
		}
		defer c.Close()
		if text, err := wsutil.ReadClientText(c); err == nil {
			wsutil.WriteServerText(c, append(text, " back"...))
			wsutil.ReadClientText(c) // until the page has gone
		}
	})
	var l net.Listener
	if err := lab.Enter(0, func() (err error) {
		l, err = net.Listen("tcp4", addr)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: mux}
	t.Cleanup(func() { server.Close() })
	go server.Serve(l)
	return server
}

// One command serves a deep link into a single-page app, its API and its WebSocket over HTTPS. Another server has port 80 at
// first; once it has gone, a reload brings the redirect.
func TestWithChromiumSinglePageApp(t *testing.T) {
	t.Parallel()
	lab, dir := harness.NewLab(t, 1), harness.TestFolder(t)
	dist := filepath.Join(dir, "dist")
	if err := cmp.Or(os.Mkdir(dist, 0o755),
		os.WriteFile(filepath.Join(dist, "index.html"), []byte(singlePage), 0o644),
		os.WriteFile(filepath.Join(dist, "app.js"), []byte(singlePageScript), 0o644)); err != nil {
		t.Fatal(err)
	}
	serveOrders(t, lab, "127.0.0.1:3000")
	other := serveOrders(t, lab, ":80")
	hosts := harness.HostsFile(t, dir, "127.0.0.1 app.test")
	gateway := harness.Start(t, dir, "gateway", []string{"KZFAST_DATA_DIR=data"}, lab.Command(0, hosts,
		harness.Kzfast(t), "run", "--front", "https://app.test/", "--files", "dist", "--behind", "/api,/ws=http://127.0.0.1:3000")...)
	gateway.WaitFor(harness.Started, 0, harness.Patience)
	gateway.WaitFor("listener skipped", 0, harness.Patience)

	tab := chrome.NewBrowserBy(t, func(argv ...string) []string {
		return lab.Command(0, hosts, append(argv, "--ignore-certificate-errors", "--no-proxy-server", "--disable-features=HttpsUpgrades")...)
	})
	open := func(link, path, query string) {
		t.Helper()
		chrome.Do(t, tab, link, chromedp.Navigate(link+path+query))
		chrome.Until(t, tab, `document.querySelector('output').value !== ''`)
		chrome.See(t, tab, `document.querySelector('output').value`, "https://app.test"+path+query+", /api"+path+" for 127.0.0.1, hello back, 404")
	}
	open("https://app.test", "/orders/42", "?tab=items")

	other.Close()
	gateway.Signal(syscall.SIGHUP)
	gateway.WaitFor("reloaded", 0, harness.Patience)
	open("http://app.test", "/orders/43", "?tab=notes")
}
