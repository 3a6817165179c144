//go:build linux

package browser

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// watchPage runs in the page from its first moment on. It notes when the first
// echo is shown, in ms after the navigation, and whatever is red at any time.
const watchPage = `
window.watched = {echo: 0, red: []};
{
	const red = (colours) => [...colours.matchAll(/rgba?\((\d+), (\d+), (\d+)(?:, ([\d.]+))?\)/g)]
		.some(([, r, g, b, a]) => r > 170 && g < 130 && b < 140 && a !== '0');
	const colours = (e, part) => {
		const s = getComputedStyle(e, part);
		if (s.content === 'none' && part) return '';
		const border = parseFloat(s.borderTopWidth) > 0 ? s.borderTopColor : '';
		return [s.backgroundColor, s.backgroundImage, border, e.textContent ? s.color : ''].join(' ');
	};
	const look = () => {
		const round = document.getElementById('round');
		if (round && !window.watched.echo && /\d/.test(round.textContent)) {
			window.watched.echo = performance.now();
			window.watched.ready = performance.getEntriesByType('navigation')[0].domContentLoadedEventStart;
		}
	};
	new MutationObserver(look).observe(document, {childList: true, subtree: true, characterData: true});
	setInterval(() => {
		for (const e of document.querySelectorAll('body *')) {
			if (e.checkVisibility() && (red(colours(e)) || red(colours(e, '::before')))) {
				window.watched.red.push(e.outerHTML.slice(0, 120));
			}
		}
	}, 100);
}`

// TestWithChromiumDemoPage opens the demo page as a newcomer does, by either
// name of this machine, and prints how long the first echo takes. As long as
// all members live nothing on the page may be red.
func TestWithChromiumDemoPage(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "20")
	d.WaitFor("connected: ", 0, harness.DemoPatience)
	demoPage := d.uri(t, "Demo page")
	chrome.Do(t, ctx, "watch the page", chromedp.EmulateViewport(1280, 1000), chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		_, err := cdp.Call(ctx, tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: watchPage})
		return err
	}))
	for _, uri := range []string{demoPage, strings.Replace(demoPage, "localhost", "127.0.0.1", 1), demoPage} {
		chrome.Do(t, ctx, "open the page", chromedp.Navigate(uri))
		chrome.Until(t, ctx, `window.watched.echo > 0`)
		chrome.Until(t, ctx, `document.querySelectorAll('#dots .one, #dots .two').length === document.getElementById('dots').children.length`)
		full, err := chromedp.Run(ctx, chromedp.Evaluate[float64](`performance.now()`))
		if err != nil {
			t.Fatal(err)
		}
		seen, err := chromedp.Run(ctx, chromedp.Evaluate[struct {
			Echo, Ready float64
			Red         []string
		}](`window.watched`))
		if err != nil {
			t.Fatal(err)
		}
		if len(seen.Red) > 0 {
			t.Errorf("%s: red %d times while all members live, first %s", uri, len(seen.Red), seen.Red[0])
		}
		t.Logf("%s: first echo %.0f ms after the navigation, %.0f ms after the page was there; all its sockets open after %.0f ms", uri, seen.Echo, seen.Echo-seen.Ready, full)
	}
	chrome.KeepPicture(t, ctx)
}

// TestWithChromiumBackEndRestarts presses the button for it on the demo page. Each socket of the page stays open, also one
// without a library, the picture shows the back end gone and there again, and its count of the messages goes on.
func TestWithChromiumBackEndRestarts(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "20")
	d.formed(t)
	chrome.Do(t, ctx, "open the page", chromedp.Navigate(d.uri(t, "Demo page")))
	done := chrome.Listen(t, ctx)
	chrome.Until(t, ctx, `document.getElementById('sockets-open').textContent === '25'`) // its own and 24
	chrome.Do(t, ctx, "open a plain socket", chromedp.Click("#bare-open"))
	chrome.Until(t, ctx, `document.getElementById('sockets-open').textContent === '26'`)
	chrome.Do(t, ctx, "watch the count", chromedp.Evaluate[chromedp.Void](`{
		const total = document.getElementById('total');
		window.totals = [Number(total.textContent)];
		new MutationObserver(() => window.totals.push(Number(total.textContent))).observe(total, {childList: true});
	}`))

	chrome.Do(t, ctx, "restart the back end", chromedp.Click(".keys [data-key=b]"))
	const gone = `document.getElementById('box-back-end').classList.contains('lost')`
	chrome.Until(t, ctx, gone)
	chrome.KeepPicture(t, ctx)
	chrome.Until(t, ctx, "!"+gone)
	chrome.Until(t, ctx, `document.getElementById('changes').textContent.includes('backend restarted, 0 sockets lost')`)
	chrome.Do(t, ctx, "ask on the plain socket", chromedp.Click("#bare-send"))
	chrome.Until(t, ctx, `document.getElementById('bare-log').textContent.includes('← 1 hello')`)
	chrome.See(t, ctx, `['sockets-open', 'restarts', 'sockets-lost', 'outage'].map((id) => document.getElementById(id).textContent).join()`, "26,1,0,none")
	chrome.See(t, ctx, `window.totals.filter((n, i) => i > 0 && n !== window.totals[i - 1] + 1).join()`, "")
	d.WaitFor("sockets lost 0, echoes lost 0", 0, harness.DemoPatience)
	done()
}

// TestWithChromiumDemoFeed kills each member in turn. The numbers that the page hears have no hole.
func TestWithChromiumDemoFeed(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "20")
	d.formed(t)
	chrome.Do(t, ctx, "open the page", chromedp.Navigate(d.uri(t, "Demo page")))
	hears := func(numbers int) {
		t.Helper()
		chrome.Do(t, ctx, "read the number", chromedp.Evaluate[chromedp.Void](`window.heard = parseInt(document.getElementById('feed').textContent) || 0`))
		chrome.Until(t, ctx, fmt.Sprintf(`parseInt(document.getElementById('feed').textContent) >= window.heard + %d`, numbers))
	}
	for _, member := range []string{"1", "2"} {
		hears(50) // as long as a member that has just started needs
		from := d.Mark()
		d.press(t, member)
		d.WaitFor("back after", from, harness.DemoPatience)
		hears(1)
		d.press(t, "r")
	}
	chrome.KeepPicture(t, ctx)
	chrome.Until(t, ctx, `/, 0 missed, [12] times lost/.test(document.getElementById('feed').textContent)`)
}
