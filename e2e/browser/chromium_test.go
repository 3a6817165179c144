//go:build linux

package browser

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// bareEchoes opens n plain sockets one after another, each as a page without
// any library would, and answers how many echoed.
const bareEchoes = `(async () => {
	let back = 0;
	for (let i = 0; i < %d; i++) {
		back += await new Promise((yes, no) => {
			const s = new WebSocket(%q);
			s.onopen = () => s.send('plain ' + i);
			s.onmessage = (e) => { s.close(); e.data === 'plain ' + i ? yes(1) : no(new Error('echoed ' + e.data)); };
			s.onclose = (e) => no(new Error('closed with ' + e.code));
		});
	}
	return back;
})()`

// TestWithChromiumPlainWebSocket shows that a page needs no library: the balancer
// URI works for a bare new WebSocket, which follows no redirect.
func TestWithChromiumPlainWebSocket(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "5")
	d.formed(t)
	chrome.Do(t, ctx, "open the page", chromedp.Navigate(d.uri(t, "Demo page")))
	done := chrome.Listen(t, ctx)

	const sockets = 20
	n, err := chromedp.Run(ctx, chromedp.Evaluate[int](fmt.Sprintf(bareEchoes, sockets, d.uri(t, "WebSockets")), chromedp.EvalAwaitPromise))
	if err != nil || n != sockets {
		t.Errorf("%d of %d plain sockets echoed: %v", n, sockets, err)
	}
	chrome.Do(t, ctx, "open the plain socket of the page", chromedp.Click("#bare-open"))
	chrome.Until(t, ctx, `document.getElementById('bare-state').textContent === 'open'`)
	chrome.Do(t, ctx, "send on it", chromedp.Click("#bare-send"))
	chrome.Until(t, ctx, `document.getElementById('bare-log').textContent.includes('← 1 hello')`)
	done()

	t.Run("Command Center", func(t *testing.T) { seeTheDemo(t, ctx, d) })
}

// TestWithChromiumPageReconnects kills the member that answers the demo page, with
// the signal nothing survives, and watches the page come back.
func TestWithChromiumPageReconnects(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "0")
	d.WaitFor("cluster formed", 0, harness.DemoPatience)
	chrome.Do(t, ctx, "open the page", chromedp.Navigate(d.uri(t, "Demo page")))
	done := chrome.Listen(t, ctx)
	chrome.Until(t, ctx, `document.getElementById('connection').dataset.state === 'open'`)
	chrome.Until(t, ctx, `document.querySelectorAll('#dots .one, #dots .two').length === document.getElementById('dots').children.length`)

	const memberName = `document.getElementById('member').firstChild.textContent`
	name, err := chromedp.Run(ctx, chromedp.Evaluate[string](memberName))
	if err != nil {
		t.Fatal(err)
	}
	pid, ok := d.pids(t)[name]
	if !ok {
		t.Fatalf("the page names %q, the demo %v", name, d.pids(t))
	}
	syscall.Kill(pid, syscall.SIGKILL)

	chrome.Until(t, ctx, `document.getElementById('connection').dataset.state === 'open' && document.getElementById('outage').textContent !== 'none'`)
	other, err := chromedp.Run(ctx, chromedp.Evaluate[string](memberName))
	if err != nil || other == name {
		t.Errorf("answered by %q after %q was killed, %v", other, name, err)
	}
	away, _ := chromedp.Run(ctx, chromedp.TextContent("#outage"))
	t.Logf("%s was killed, %s answers the page after %s", name, other, away)

	chrome.Do(t, ctx, "send a message", chromedp.SendKeys("#text", "are you there?"), chromedp.Click("#form button"))
	chrome.Until(t, ctx, fmt.Sprintf(`document.getElementById('log').textContent.includes('are you there?%s')`, other))
	chrome.Until(t, ctx, `document.querySelectorAll('#dots .one, #dots .two').length === document.getElementById('dots').children.length`)
	chrome.Until(t, ctx, fmt.Sprintf(`document.getElementById('changes').textContent.includes('%s lost')`, name))

	isLost := fmt.Sprintf(`document.getElementById('box-%s').classList.contains('lost')`, name)
	chrome.Until(t, ctx, isLost)
	d.WaitFor("exited unexpectedly", 0, harness.DemoPatience)
	d.press(t, "r")
	chrome.Until(t, ctx, "!"+isLost)
	if now, err := chromedp.Run(ctx, chromedp.Evaluate[string](memberName)); err != nil || now != other {
		t.Errorf("%s is shown as there again, and the page is connected to %q, %v", name, now, err)
	}
	done()
}

// TestWithChromiumPageNoticesSilence stops the member that answers the demo page. A
// page sees no pings, and the connection stays open for the browser.
func TestWithChromiumPageNoticesSilence(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "0")
	d.WaitFor("cluster formed", 0, harness.DemoPatience)
	chrome.Do(t, ctx, "open the page", chromedp.Navigate(d.uri(t, "Demo page")))
	chrome.Until(t, ctx, `document.getElementById('round').textContent !== '–'`)
	chrome.Do(t, ctx, "say nothing more", chromedp.Click("#beat"))
	name, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.getElementById('member').firstChild.textContent`))
	if err != nil {
		t.Fatal(err)
	}
	pid := d.pids(t)[name]
	stopped := time.Now()
	syscall.Kill(pid, syscall.SIGSTOP)
	chrome.Until(t, ctx, `document.getElementById('connection').dataset.state !== 'open'`)
	t.Logf("%s was stopped, the page noticed after %.2f s", name, time.Since(stopped).Seconds())
	// It still accepts half of the connections to the port that both share.
	syscall.Kill(pid, syscall.SIGKILL)
	chrome.Until(t, ctx, `document.getElementById('connection').dataset.state === 'open'`)
}

// TestWithChromiumPageSurvivesReload presses the demo's key for a reload: the page keeps each of its
// sockets, and says so.
func TestWithChromiumPageSurvivesReload(t *testing.T) {
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "20")
	d.formed(t)
	chrome.Do(t, ctx, "open the page", chromedp.Navigate(d.uri(t, "Demo page")))
	done := chrome.Listen(t, ctx)
	chrome.Until(t, ctx, `document.getElementById('sockets-open').textContent === '25'`) // its own and 24

	for n := 1; n <= 2; n++ {
		d.press(t, "u")
		chrome.Until(t, ctx, fmt.Sprintf(`document.getElementById('reloads').textContent === '%d'`, n))
		chrome.Until(t, ctx, fmt.Sprintf(`document.getElementById('changes').textContent.split('members reloaded, 0 sockets lost').length === %d + 1`, n))
	}
	seen, err := chromedp.Run(ctx, chromedp.Evaluate[string](`['sockets-open', 'sockets-lost', 'outage'].map((id) => document.getElementById(id).textContent).join()`))
	if err != nil || seen != "25,0,none" {
		t.Errorf("sockets open, sockets lost, outage: %s, want 25,0,none; %v", seen, err)
	}
	chrome.Do(t, ctx, "send a message", chromedp.SendKeys("#text", "are you there?"), chromedp.Click("#form button"))
	chrome.Until(t, ctx, `/are you there\?member-[12]/.test(document.getElementById('log').textContent)`)
	pause, _ := chromedp.Run(ctx, chromedp.TextContent("#pause"))
	t.Logf("the last pause was %s", pause)
	chrome.KeepPicture(t, ctx)
	done()
}
