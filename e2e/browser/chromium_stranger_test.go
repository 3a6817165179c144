//go:build linux

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// TestWithChromiumPageOfAStranger opens a page whose author has read client/js/README.md and
// nothing else (testdata/stranger/task.md), behind a balancer with two members. Each
// of them is killed in turn, so one of the kills hits the member that the page is on.
func TestWithChromiumPageOfAStranger(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	folder := t.TempDir()
	for _, file := range []string{"testdata/stranger/index.html", "../client/js/kzfast.js", "../client/js/dist/kzfast.min.js"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(folder, filepath.Base(file)), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Shared: true, Discovery: harness.Multicast, Extra: harness.PagesIn(folder)})
	f.Start()
	ctx := chrome.NewBrowser(t)

	chrome.Do(t, ctx, "open the page", chromedp.Navigate("http://"+f.Authority()+"/"), chromedp.Evaluate[chromedp.Void]("window.loaded = 'once'"))
	done := chrome.Listen(t, ctx)
	said, answered := 0, 0
	say := func() {
		t.Helper()
		for range 5 { // what is on its way when a member dies may be lost
			said++
			text := fmt.Sprintf("message %d", said)
			frames := chromedp.Events(ctx, network.WebSocketFrameReceived)
			chrome.Do(t, ctx, "type "+text, chromedp.SendKeys(chromedp.CSS("input"), text+"\r"))
			shown := chromedp.Evaluate[int](fmt.Sprintf(`[...document.querySelectorAll('ul > li, ol > li')].filter((li) => li.textContent === %q).length`, text))
			if !harness.Holds(10*time.Second, func() bool { n, err := chromedp.Run(ctx, shown); return err == nil && n == 1 }) {
				continue
			}
			answered++
			for f, err := range frames {
				if err != nil {
					t.Fatalf("%s is in the list, and no server has sent it: %v", text, err)
				}
				if string(f.Response.PayloadData) == text {
					return
				}
			}
		}
		t.Fatalf("%d messages, %d answers", said, answered)
	}
	say()
	for _, m := range f.Members {
		killed := time.Now()
		m.Kill()
		say()
		t.Logf("%s killed, the next message answered after %.2f s", m.Name, time.Since(killed).Seconds())
		m.Start()
		f.Formed(f.Members...)
	}
	chrome.Until(t, ctx, fmt.Sprintf(`window.loaded === 'once' && document.querySelector('input').value === '' && document.querySelectorAll('li').length === %d`, answered))
	done()
}
