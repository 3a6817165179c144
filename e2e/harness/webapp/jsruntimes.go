//go:build linux

package webapp

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// NodeRuntime runs workloads in one Node process, with the kzfast.js at library and its default timers, or with the standard
// fetch and the package ws. It supports only the plain route.
func NodeRuntime(t *testing.T, library string) Runtime {
	harness.Need(t, harness.NodeModules)
	port := freePort()
	process := harness.Start(t, harness.TestFolder(t), "node", nil, harness.Installed(t, "node", "nodejs"), harness.Absolute(t, "node/paths/node.js"), library, port)
	process.WaitFor("listening", 0, harness.Patience)
	return func(ctx context.Context, job Job) (o Outcome, err error) {
		body, _ := json.Marshal(job)
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1:"+port, bytes.NewReader(body))
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return o, fmt.Errorf("%w\n%s", err, process.Tail(20))
		}
		defer response.Body.Close()
		err = json.NewDecoder(response.Body).Decode(&o)
		return o, err
	}
}

// ChromiumRuntime runs each workload in a frame that it loads over the link. If the workload repeats its request, the frame
// has a service worker that caches responses. It supports only the plain route, and its frames share their cookies.
func ChromiumRuntime(t *testing.T) Runtime {
	tab, addr := chrome.Browser(t, "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), "127.0.0.1:"+freePort()
	serve(t, addr, false, http.FileServer(http.Dir("node/paths")))
	chrome.Do(t, tab, "open the page", chromedp.Navigate("http://"+addr+"/frames.html"))
	return func(ctx context.Context, job Job) (o Outcome, err error) {
		call, cancel := context.WithCancel(tab)
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		argument, _ := json.Marshal(job)
		text, err := chromedp.Run(call, chromedp.Evaluate[string](fmt.Sprintf("runInFrame(%s)", argument), chromedp.EvalAwaitPromise))
		if err == nil {
			err = json.Unmarshal([]byte(text), &o)
		}
		return o, err
	}
}
