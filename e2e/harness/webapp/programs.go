//go:build linux

package webapp

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"os/exec"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// results are the fields of each step of a JavaScript client.
type results map[string]map[string]json.RawMessage

func (r results) addTo(tr *transcript) {
	for step, fields := range r {
		for field, value := range fields {
			tr.add("client", step, field, string(value))
		}
	}
}

// SDKs has the streaming SDKs of OpenAI, Anthropic and Google, MCP, Socket.IO and hand-written stream readers. They run in
// Node until the test ends.
func SDKs(t *testing.T) Application {
	harness.Need(t, harness.AppModules)
	_, authority := certificate(t)
	control, first, second := freePort(), freePort(), freePort()
	// The environment is empty, because the SDKs would take keys, proxies and endpoints from it.
	harness.Start(t, harness.TestFolder(t), "node", nil, "env", "-i", "NODE_EXTRA_CA_CERTS="+authority, harness.Installed(t, "node", "nodejs"),
		harness.Absolute(t, "apps/transparency/main.mjs"), control, first, second).WaitFor("listening", 0, harness.Patience)

	app := Application{
		node: []string{"127.0.0.1:" + first, "127.0.0.1:" + second},
		run: func(t *testing.T, d *deployment) {
			response, err := http.Get("http://127.0.0.1:" + control + "/" + url.PathEscape(d.origin(appHost)))
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			var r results
			if err := json.NewDecoder(response.Body).Decode(&r); err != nil {
				t.Fatal(err)
			}
			r.addTo(&d.seen)
		},
		want: map[string]string{
			"client | MCP | progress":                  "[1,2,3]",
			"client | MCP | unknown":                   "-32601",
			"client | Socket.IO polling | server":      "three",
			"client | Socket.IO upgrading | transport": "websocket",
		},
	}
	for _, step := range []string{
		"OpenAI", "OpenAI with our fetch", "Anthropic", "Google GenAI", "Google Generative AI", "block reader", "line reader", "NDJSON reader",
	} {
		app.want["client | "+step+" | text"] = sentence
	}
	return app
}

// Browser is a Vite build, opened by a deep link, that uses its API from the same origin and from another. Chromium runs
// until the test ends.
func Browser(t *testing.T) Application {
	harness.Need(t, harness.NodeModules)
	browser := chrome.Browser(t, "MAP *.example.test 127.0.0.1, MAP * ~NOTFOUND", chromedp.IgnoreCertErrors)
	dist := harness.TestFolder(t)
	harness.Output(t, exec.Command("node/node_modules/.bin/vite", "build", "apps/transparency/site", "--outDir", dist, "--assetsInlineLimit", "0"))

	var oneTab sync.Mutex
	return Application{
		dist: dist,
		run: func(t *testing.T, d *deployment) {
			oneTab.Lock() // tabs share cookies
			defer oneTab.Unlock()
			visit(t, browser, d)
		},
		want: map[string]string{
			"client | page | text":                  "Order 42",
			"client | assets | color":               "rgb(0, 128, 0)",
			"client | assets | width":               "24",
			"client | PATCH cross-origin | body":    "PATCH",
			"backend | PUT /api/items/own | Cookie": "session=abc",
			"client | block reader | text":          sentence,
			"client | EventSource split | events":   "three",
			"client | WebSocket | close":            "4001",
			"client | kzfast.js | messages":         "hello",
		},
	}
}

func visit(t *testing.T, browser context.Context, d *deployment) {
	var r results
	chrome.Script(t, browser, d.origin(appHost)+"/orders/42",
		`return { ...await window.results, page: { text: document.body.innerText || 'blank' } }`, &r)
	r.addTo(&d.seen)
}
