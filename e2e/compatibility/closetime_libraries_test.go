//go:build linux

package compatibility

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// An echoClient connects to a URI and does what node/closing.js does. The function that it returns waits for its close event.
type echoClient func(t *testing.T, uri string) (awaitClosed func())

func TestWithWsClosesAsFastAsBefore(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	echoProcess(nil, "node", harness.Absolute(t, "node/closing.js")).compareWithRelease(t)
}

func TestWithWebsocketsClosesAsFastAsBefore(t *testing.T) {
	t.Parallel()
	packages, err := harness.PythonPackages()
	if err != nil {
		t.Skip(err)
	}
	echoProcess([]string{"PYTHONPATH=" + packages, "PYTHONDONTWRITEBYTECODE=1"}, "python3", harness.Absolute(t, "python/closing.py")).compareWithRelease(t)
}

func TestWithGorillaClosesAsFastAsBefore(t *testing.T) {
	t.Parallel()
	harness.Need(t, func() error { return harness.Kit().Golang })
	echoProcess(nil, harness.GoLibraries(), "gorilla-closing").compareWithRelease(t)
}

func TestWithChromiumClosesAsFastAsBefore(t *testing.T) {
	t.Parallel()
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<!doctype html>") }))
	t.Cleanup(page.Close)
	echoInTab(chrome.Browser(t, ""), page.URL).compareWithRelease(t)
}

func echoProcess(env []string, argv ...string) echoClient {
	return func(t *testing.T, uri string) func() {
		p := harness.Start(t, harness.TestFolder(t), "client", env, append(argv[:len(argv):len(argv)], uri)...)
		return func() { p.WaitFor("closed", 0, harness.Patience) }
	}
}

// echoInTab gives each client a tab of the browser, on the page at pageURL.
func echoInTab(browser context.Context, pageURL string) echoClient {
	const script = `window.hasClosed = new Promise((resolve) => {
		const socket = new WebSocket(%q);
		socket.onmessage = (e) => e.data === 'close' ? socket.close(1000) : socket.send(e.data);
		socket.onclose = () => resolve(true);
	}); true`
	return func(t *testing.T, uri string) func() {
		tab, closeTab := chromedp.NewContext(browser)
		t.Cleanup(closeTab)
		tab, cancel := context.WithTimeout(tab, 2*harness.Patience)
		t.Cleanup(cancel)
		evaluate := func(expression string) {
			if _, err := chromedp.Run(tab, chromedp.Evaluate[bool](expression, chromedp.EvalAwaitPromise)); err != nil {
				t.Fatal(err)
			}
		}
		if err := chromedp.Do(tab, chromedp.Navigate(pageURL)); err != nil {
			t.Fatal(err)
		}
		evaluate(fmt.Sprintf(script, uri))
		return func() { evaluate("window.hasClosed") }
	}
}

// compareWithRelease measures until both the client and the backend have seen the end, or until the gateway has exited.
func (connect echoClient) compareWithRelease(t *testing.T) {
	for name, end := range map[string]func(*harness.Member, *closeEnd){
		"client closes": func(_ *harness.Member, backend *closeEnd) {
			backend.Write(backend.frame(harness.OpText, []byte("close")))
			backend.readToEnd()
		},
		"backend closes": func(_ *harness.Member, backend *closeEnd) {
			backend.timeClose()
			backend.Close()
		},
		"stop": func(m *harness.Member, backend *closeEnd) {
			go backend.readToEnd()
			timeStop(m)
		},
	} {
		t.Run(name, closeTimer(func(t *testing.T, program string) time.Duration {
			m, accepted := startCloseProxy(t, program, "ws", "ws")
			awaitClosed := connect(t, "ws://"+m.Addr()+"/")
			backend := harness.Await(t, accepted)
			backend.SetReadDeadline(harness.Deadline())
			for range 20 {
				backend.Write(backend.frame(harness.OpText, []byte("echo")))
				if _, _, err := backend.RawFrame(); err != nil {
					t.Fatal(err)
				}
			}
			return timeOf(func() {
				end(m, backend)
				awaitClosed()
			})
		}).compareWithRelease)
	}
}
