//go:build linux

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestWithChromiumNamesKeepTheirCaseAndBadFiltersMatchNothing(t *testing.T) {
	t.Parallel()
	ctx := chrome.NewBrowser(t)
	c, err := newMadeUpCluster(t.Context(), 1, 10)
	if err != nil {
		t.Fatal(err)
	}
	sentences := map[string]string{
		"http://app:3000/ is down": "http://app:3000/ is down.",
		"ann has logged in":        "ann has logged in.",
		"no-reply.test is slow":    "no-reply.test is slow.",
		"the backend is full":      "The backend is full.",
		"closing takes time":       "Closing takes time.",
		"a\u202eb\x1b[0m is odd":   "a\ufffdb\ufffd[0m is odd.",
	}
	m := c.members[0]
	m.mu.Lock()
	for text := range sentences {
		m.troubles = append(m.troubles, api.Trouble{Alarm: api.Alarm{Name: fmt.Sprint("alarm_", len(m.troubles)), Severity: api.Warning, Text: text}})
	}
	m.mu.Unlock()
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(newServiceAddress(t, m).URL+"/ops/center/#/events"))
	chrome.LogIn(t, ctx, "ann", chrome.MadeUpPassword)
	for _, want := range sentences {
		chrome.Until(t, ctx, chrome.Shows("main", want))
	}

	chrome.Do(t, ctx, "list sessions", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/sessions')`))
	chrome.Until(t, ctx, chrome.Shows("[data-test=close-all]", "Close all"))
	chrome.Do(t, ctx, "filter by an age without a unit", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/sessions?filter=age%3E10')`))
	chrome.Until(t, ctx, chrome.Shows("main .trouble", "10"))
	if n := chrome.CountElements(t, ctx, "[data-test=matched], [data-test=close-all], [data-test=sessions]"); n > 0 {
		t.Errorf("%d elements show a result beside the error", n)
	}
}

func TestWithChromiumViewsNameAFailedMemberAndAShutdownHasNoUndrain(t *testing.T) {
	t.Parallel()
	ctx := chrome.NewBrowser(t)
	c, err := newMadeUpCluster(t.Context(), 3, 10)
	if err != nil {
		t.Fatal(err)
	}
	c.members[1].become(api.Failed)
	c.members[2].become(api.Draining)
	c.members[2].isShuttingDown.Store(true)
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(newServiceAddress(t, c.members[0]).URL+"/ops/center/#/members"))
	chrome.LogIn(t, ctx, "ann", chrome.MadeUpPassword)
	chrome.Until(t, ctx, chrome.Shows("[data-test=members]", "shutting down"))
	if n := chrome.CountElements(t, ctx, "[data-test=undrain]"); n > 0 {
		t.Error("a member that is shutting down offers an undrain")
	}
	for _, view := range []string{"overview", "configuration?view=differences", "events", "sessions/closed", "refusals"} {
		chrome.Do(t, ctx, "open "+view, chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/`+view+`')`))
		page := strings.FieldsFunc(view, func(r rune) bool { return r == '?' || r == '/' })[0]
		chrome.Until(t, ctx, chrome.Shows("main[data-page="+page+"]", "member-2 is not included"))
	}
}
