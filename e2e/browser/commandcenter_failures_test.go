//go:build linux

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestWithChromiumFailuresAndDefaults(t *testing.T) {
	t.Parallel()
	ctx := chrome.NewBrowser(t)
	c, err := newMadeUpCluster(t.Context(), 2, 10)
	if err != nil {
		t.Fatal(err)
	}
	for i, m := range c.members {
		m.mu.Lock()
		m.troubles = []api.Trouble{{Alarm: api.Alarm{Name: "back_end_faulty", Severity: api.Warning, About: "quotes of " + m.id(), Text: fmt.Sprint(70+i, " requests failed")}}}
		m.mu.Unlock()
	}
	address := newServiceAddress(t, c.members[0])
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(address.URL+"/ops/center/"))
	chrome.LogIn(t, ctx, "eve", chrome.MadeUpPassword)

	chrome.Until(t, ctx, `(a => a.length === 1 && a[0].includes('70 requests') && a[0].includes('71 requests'))(
		[...document.querySelectorAll('[data-test=alarm]')].map(a => a.textContent).filter(a => a.includes('requests failed')))`)
	for _, figure := range []string{"new", "requests", "5xx"} {
		chrome.Until(t, ctx, fmt.Sprintf(`/[1-9]/.test(document.querySelector('[data-test=figure-%s] .value').textContent)`, figure))
	}

	chrome.Do(t, ctx, "open the service", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/services/quotes')`))
	chrome.Until(t, ctx, chrome.Shows("[data-test=failures]", chrome.HostileUser))
	if n := chrome.CountElements(t, ctx, "main img"); n > 0 {
		t.Errorf("%d elements come from the text of a cause", n)
	}

	chrome.Do(t, ctx, "show defaults", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/configuration?member=member-2')`), chromedp.Click(".check input"))
	chrome.Until(t, ctx, chrome.Shows("main", "kz:response.timeout"))
}
