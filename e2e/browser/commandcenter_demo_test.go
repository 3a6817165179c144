//go:build linux

package browser

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// memberIs is the condition that the overview shows a member in one of these states.
func memberIs(name string, states ...string) string {
	return fmt.Sprintf(`[...document.querySelectorAll('[data-test=member-tile]')].some((e) => e.querySelector('h2').textContent === %q && %q.split(' ').includes(e.dataset.state))`,
		name, strings.Join(states, " "))
}

// seeTheDemo opens the Command Center of a demo as its terminal says, and kills the member
// that answers.
func seeTheDemo(t *testing.T, ctx context.Context, d *demoRun) {
	link := regexp.MustCompile(`Command Center +(http://localhost:\d+/\w+)`).FindStringSubmatch(d.Text(0))
	if link == nil {
		t.Fatalf("no address in:\n%s", d.Text(0))
	}
	chrome.Do(t, ctx, "open the Command Center", chromedp.Navigate(link[1]))
	chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))
	r, err := http.Get(link[1]) // without the browser's cookie
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if again := r.Request.Response; again == nil || len(again.Cookies()) > 0 {
		t.Errorf("the address lets somebody in twice: %+v", again)
	}

	chrome.Do(t, ctx, "go to sessions", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/sessions?filter=service=private')`))
	for _, name := range []string{"ann", "ben", "carla", "dan", "eva"} {
		chrome.Until(t, ctx, chrome.Shows("[data-test=sessions]", name))
	}
	chrome.Do(t, ctx, "go back", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/overview')`))

	const answering = `document.querySelector('#link small').textContent`
	name, err := chromedp.Run(ctx, chromedp.Evaluate[string](answering))
	if err != nil {
		t.Fatal(err)
	}
	chrome.Until(t, ctx, memberIs(name, "up"))
	killed := time.Now()
	d.press(t, strings.TrimPrefix(name, "member-"))
	chrome.Until(t, ctx, memberIs(name, "ejected", "failed"))
	t.Logf("%s, which answered the page, was killed; the page showed it after %.2f s", name, time.Since(killed).Seconds())
	chrome.Until(t, ctx, fmt.Sprintf(`document.getElementById('link').dataset.state === 'open' && %s !== %q`, answering, name))
	d.WaitFor("declared "+name+" dead", 0, harness.DemoPatience)
	d.press(t, "r")
	chrome.Until(t, ctx, memberIs(name, "up"))
}
