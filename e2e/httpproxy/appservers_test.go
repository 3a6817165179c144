//go:build linux

package httpproxy

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// becomes waits for a title while pages follow one another.
func becomes(t *testing.T, ctx context.Context, title string) {
	t.Helper()
	got := ""
	harness.Eventually(t, harness.Patience, func() bool {
		got, _ = chromedp.Run(ctx, chromedp.Evaluate[string](`document.title`))
		return got == title
	}, "the page's title does not become %q", title)
}

//ci:must-run // servers as people run them, behind what 'kzfast new' writes
func TestWithSocketIO(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	a := backend.NewApp(t)
	a.Serve(nil, "node", backend.AppFile(t, "socketio_server.mjs"), a.Host, a.Port)
	for _, front := range []string{"http", "https"} {
		address := a.Behind("http", front)
		seen := strings.TrimSuffix(strings.TrimPrefix(address, front+"://"), "/") + " " + front + " 127.0.0.1 test 7\n"
		a.Client("polling by polling: "+seen+"websocket by websocket: "+seen+"polling,websocket by websocket: "+seen+"refused: wrong token\n",
			backend.AppFile(t, "socketio.mjs"), address)
	}
	address := a.Behind("ws", "ws")
	a.Client("websocket by websocket: "+strings.Trim(address, "ws:/")+" http 127.0.0.1 test 7\nrefused: wrong token\n", backend.AppFile(t, "socketio.mjs"), address, "websocket")
}

//ci:must-run
func TestWithSignalR(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	a := backend.NewApp(t)
	a.ServeSignalR()
	for _, front := range []string{"http", "https"} {
		address := a.Behind("http", front)
		seen := " " + strings.TrimSuffix(address, "/") + " 127.0.0.1 7\n"
		a.Client("WebSockets"+seen+"ServerSentEvents"+seen+"LongPolling"+seen, backend.AppFile(t, "signalr.mjs"), address)
	}
}

//ci:must-run
func TestWithJupyter(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	packages, err := harness.AppPackages()
	if err != nil {
		t.Skip(err)
	}
	a := backend.NewApp(t)
	const hashOfSecret = "sha256:5e884898da28:59b644301c5330c307cc4ae0647a5548ce0d1fb1d0ba696f4f76c601dce377c8"
	a.Serve([]string{"PYTHONPATH=" + packages, "JUPYTER_CONFIG_DIR=" + a.Dir, "JUPYTER_DATA_DIR=" + a.Dir, "JUPYTER_RUNTIME_DIR=" + a.Dir, "IPYTHONDIR=" + a.Dir},
		"python3", "-m", "jupyter_server", "--ip", a.Host, "--port", a.Port, "--no-browser", "--allow-root",
		// With TCP, other tests can take a kernel's ports before it binds them. The default path is too long for a Unix socket.
		"--KernelManager.transport=ipc", "--KernelManager.ip=kernel",
		"--IdentityProvider.token=", "--PasswordIdentityProvider.hashed_password="+hashOfSecret)
	for _, front := range []string{"http", "https"} {
		a.Client("login: 302\ncomputed: 42\nkernel: ok\na page of another site: 403\n", backend.AppFile(t, "jupyter.mjs"), a.Behind("http", front), "secret")
	}
}

// TestWithVite changes a module while its page is open.
//
//ci:must-run
func TestWithVite(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	a := backend.NewApp(t)
	ctx := browse(t)
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(a.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	module := func(word string) string {
		return "const show = (word) => { document.title = word; };\nshow('" + word + "');\nif (import.meta.hot) import.meta.hot.accept();\n"
	}
	edit := func(word string) {
		time.Sleep(250 * time.Millisecond) // Vite's watcher drops a change that comes within 50 ms of the previous one
		write("main.js", module(word))
	}
	write("index.html", `<!doctype html><title></title><script type="module" src="/main.js"></script>`)
	write("main.js", module("before"))
	a.Serve(nil, "node", harness.Absolute(t, "node/node_modules/vite/bin/vite.js"), "--host", a.Host, "--port", a.Port, "--strictPort")
	for _, front := range []string{"http", "https"} {
		chrome.Do(t, ctx, "open the page", chromedp.Navigate(a.Behind("http", front)))
		chrome.Until(t, ctx, `document.title === 'before'`)
		chrome.Do(t, ctx, "mark it", chromedp.Evaluate[chromedp.Void](`window.same = true`))
		edit("after")
		chrome.Until(t, ctx, `document.title === 'after'`)
		chrome.See(t, ctx, `String(window.same)`, "true")
		edit("before")
		chrome.Until(t, ctx, `document.title === 'before'`)
	}
}

// TestWithDjango logs in by the site's form, for which Django compares Origin, Referer and Host.
//
//ci:must-run
func TestWithDjango(t *testing.T) {
	t.Parallel()
	packages, err := harness.AppPackages()
	if err != nil {
		t.Skip(err)
	}
	a := backend.NewApp(t)
	ctx := browse(t)
	a.Serve([]string{"PYTHONPATH=" + packages}, "python3", backend.AppFile(t, "django_site.py"), a.Host, a.Port, a.Public)
	address := a.Behind("http", "https")
	chrome.Do(t, ctx, "open the site", chromedp.Navigate(address))
	chrome.Until(t, ctx, `document.title === 'Login'`)
	chrome.Do(t, ctx, "log in", chromedp.SendKeys("[name=username]", "joe"), chromedp.SendKeys("[name=password]", "welcome"), chromedp.Click("button"))
	becomes(t, ctx, "joe")
	chrome.See(t, ctx, `document.getElementById('seen').textContent`, address+" 127.0.0.1")
}

// TestWithExpress sends a form whose page has no referrer, which gives it the Origin null, and is known by a cookie
// that the site sets only when it takes the way to be secure.
//
//ci:must-run
func TestWithExpress(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	a := backend.NewApp(t)
	ctx := browse(t)
	a.Serve(nil, "node", backend.AppFile(t, "express.mjs"), a.Host, a.Port)
	address := a.Behind("http", "https")
	chrome.Do(t, ctx, "open the site", chromedp.Navigate(address))
	chrome.See(t, ctx, `document.getElementById('seen').textContent`, strings.TrimSuffix(address, "/")+" 127.0.0.1")
	chrome.Do(t, ctx, "say a name", chromedp.SendKeys("[name=name]", "Joe"), chromedp.Click("button"))
	becomes(t, ctx, "Joe")
}

// browse opens pages of an https gateway with a certificate for development.
func browse(t *testing.T) context.Context {
	t.Helper()
	return chrome.NewBrowserBy(t, func(argv ...string) []string {
		return append(argv[:1:1], append([]string{"--ignore-certificate-errors"}, argv[1:]...)...)
	})
}
