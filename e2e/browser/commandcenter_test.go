//go:build linux

package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// A serviceAddress leads to one member of a cluster, as a name in the DNS does.
type serviceAddress struct {
	*httptest.Server
	member atomic.Pointer[http.Handler]
}

func newServiceAddress(t *testing.T, first *madeUp) *serviceAddress {
	a := &serviceAddress{}
	a.leadTo(first)
	a.Server = httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) { (*a.member.Load()).ServeHTTP(rw, r) }))
	t.Cleanup(func() { a.CloseClientConnections(); a.Close() })
	return a
}

func (a *serviceAddress) leadTo(m *madeUp) {
	h := m.server.Folder("/ops/center/", false)
	a.member.Store(&h)
}

// TestWithChromiumCommandCenter has two operators look at a cluster and steer it, in a browser.
//
//ci:golden
func TestWithChromiumCommandCenter(t *testing.T) {
	t.Parallel()
	ctx := chrome.NewBrowser(t)
	running, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	c, err := newMadeUpCluster(running, 2, 300)
	if err != nil {
		t.Fatal(err)
	}
	c.avoidsOthers.Store(true)
	address := newServiceAddress(t, c.members[0])
	c.members[0].refuse(1)
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(address.URL+"/ops/center/"))
	done := chrome.Listen(t, ctx)

	chrome.LogIn(t, ctx, "eve", "a guess")
	chrome.Until(t, ctx, chrome.Shows("[role=alert]", "Wrong name or password"))
	chrome.LogIn(t, ctx, "eve", chrome.MadeUpPassword)
	chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))

	pages := []string{"members", "balancer", "services", "sessions", "configuration", "certificates", "events", "refusals", "checks", "about", "overview"}
	for _, page := range append(pages, "members/member-2", "services/news", "configuration?view=differences") {
		chrome.Do(t, ctx, "go to "+page, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`void (location.hash = '#/%s')`, page)))
		name, _, _ := strings.Cut(page, "/")
		name, _, _ = strings.Cut(name, "?")
		chrome.Until(t, ctx, fmt.Sprintf(`(m => m && m.querySelector('h1') && !m.querySelector('.waiting, [role=alert]'))(document.querySelector('main[data-page=%s]'))`, name))
		if n := chrome.CountElements(t, ctx, "main :is(.risky, .danger, [data-test=drain], [data-test=disable])"); n > 0 {
			t.Errorf("%s has %d buttons for changes that a viewer may not make", page, n)
		}
	}
	if chrome.CountElements(t, ctx, "[data-test=nav-tunnels]") > 0 {
		t.Error("a cluster without meeting places has a page for tunnels")
	}
	chrome.Do(t, ctx, "log out", chromedp.Click("[data-test=logout]"))
	chrome.LogIn(t, ctx, "ann", chrome.MadeUpPassword)
	chrome.Until(t, ctx, `document.querySelector('main[data-page]') && !document.querySelector('[data-test=login]')`)

	t.Run("no column is covered", func(t *testing.T) {
		for _, page := range []string{"members", "balancer", "services/news", "sessions"} {
			name, _, _ := strings.Cut(page, "/")
			chrome.Do(t, ctx, "go to "+page, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`void (location.hash = '#/%s')`, page)))
			chrome.Until(t, ctx, fmt.Sprintf("document.querySelector('main[data-page=%s] td.actions button')", name))
			longest := `[...document.querySelectorAll('td.client code')].slice(0, 1).forEach((c) => { c.textContent = '[2001:db8:aaaa:bbbb:cccc:dddd:eeee:ffff]:65535'; });`
			if n, err := chromedp.Run(ctx, chromedp.Evaluate[int](longest+`Math.max(...[...document.querySelectorAll('.scroll')].map((s) => s.scrollWidth - s.clientWidth))`)); err != nil || n > 0 {
				t.Errorf("%s: the table is %d pixels too wide, and its buttons cover a column; %v", page, n, err)
			}
		}
	})

	t.Run("shares of successful clients", func(t *testing.T) {
		chrome.Do(t, ctx, "go to members", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/members')`))
		chrome.Until(t, ctx, chrome.Shows("[data-test=members]", madeUpSymptom))
		chrome.Until(t, ctx, chrome.Shows("[data-test=members]", "99 %"))
		chrome.Do(t, ctx, "go to balancer", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/balancer')`))
		chrome.Until(t, ctx, chrome.Shows("[data-test=balancer]", "99 %"))
	})

	t.Run("hostile names are text", func(t *testing.T) {
		chrome.Do(t, ctx, "go to sessions", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/sessions')`))
		chrome.Until(t, ctx, fmt.Sprintf("document.querySelector('[data-test=sessions]')?.textContent.includes(%q)", chrome.HostileUser))
		if n := chrome.CountElements(t, ctx, "main img"); n > 0 {
			t.Errorf("%d elements come from a user's name", n)
		}
	})
	t.Run("filter, and back", func(t *testing.T) {
		chrome.Do(t, ctx, "filter", chrome.Input("[data-test=filter-value]", "bob"), chromedp.Click("[data-test=filter-add]"))
		chrome.Until(t, ctx, `location.hash === '#/sessions?filter=user%7Ebob'`)
		chrome.Until(t, ctx, `(rows => rows.length > 0 && rows.every(r => r.textContent.includes('bob')))([...document.querySelectorAll('[data-test=sessions] tbody tr')])`)
		chrome.Until(t, ctx, chrome.Shows("[data-test=matched]", "of 300 sessions match"))
		chrome.Do(t, ctx, "go back", chromedp.Evaluate[chromedp.Void](`void history.back()`))
		chrome.Until(t, ctx, chrome.Shows("[data-test=matched]", "300 open sessions"))
		chrome.Do(t, ctx, "go forward", chromedp.Evaluate[chromedp.Void](`void history.forward()`))
		chrome.Until(t, ctx, chrome.Shows("[data-test=matched]", "of 300 sessions match"))
	})
	t.Run("close one, and all that match", func(t *testing.T) {
		chrome.Do(t, ctx, "close one", chromedp.Click("[data-test=close-session]"), chromedp.Click("[data-test=confirm]:enabled"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=note]", "1 session closed"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=matched]", "of 299 sessions match"))
		chrome.Do(t, ctx, "close all", chromedp.Click("[data-test=close-all]"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=dialog]", "User contains bob"))
		chrome.Do(t, ctx, "confirm", chromedp.Click("[data-test=confirm]:enabled"))
		chrome.Until(t, ctx, chrome.Shows("main", "No open session matches."))
		for _, m := range c.members {
			for _, s := range m.open() {
				if strings.Contains(s.User, "bob") {
					t.Errorf("%s is still connected to %s", s.User, s.Member)
				}
			}
		}
	})
	t.Run("keys", func(t *testing.T) {
		chrome.Do(t, ctx, "leave the form", chromedp.Evaluate[chromedp.Void](`void document.activeElement.blur()`), chromedp.KeyEvent("?"))
		chrome.Until(t, ctx, `document.querySelector('dialog[open] [data-test=keys]')`)
		chrome.Do(t, ctx, "close the list", chromedp.KeyEvent("\r"))
		chrome.Until(t, ctx, `!document.querySelector('dialog')`)
		chrome.Do(t, ctx, "search", chromedp.KeyEvent("/"))
		chrome.Until(t, ctx, `document.activeElement.id === 'search'`)
		chrome.Do(t, ctx, "type", chrome.Input("#search", "member-2"))
		chrome.Until(t, ctx, chrome.Shows("#found [aria-selected=true]", "member-2"))
		chrome.Do(t, ctx, "choose", chromedp.KeyEvent("\r"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=member-name]", "member-2"))
	})
	t.Run("drain", func(t *testing.T) {
		chrome.Do(t, ctx, "ask", chromedp.Click("main [data-test=drain]"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=dialog]", "can go to member-1"))
		chrome.Do(t, ctx, "confirm", chromedp.Click("[data-test=confirm]:enabled"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=member-name]", "draining"))
		chrome.Do(t, ctx, "take it back", chromedp.Click("main [data-test=undrain]"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=member-name]", "up"))
	})
	t.Run("the addresses of a backend", func(t *testing.T) {
		chrome.Do(t, ctx, "go to the service", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/services/news')`))
		for _, text := range []string{"tcp://10.0.3.7:7100", "250", "41"} {
			chrome.Until(t, ctx, chrome.Shows("main [data-test=back-ends]", text))
		}
	})
	t.Run("drain a back end", func(t *testing.T) {
		first := "main [data-test=back-ends] tbody tr:first-child"
		chrome.Do(t, ctx, "go to the service", chromedp.Evaluate[chromedp.Void](`void (location.hash = '#/services/quotes')`))
		chrome.Until(t, ctx, chrome.Shows(first, "quotes-1.internal"))
		chrome.Do(t, ctx, "ask", chromedp.Click(first+" [data-test=drain]"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=consequence]", "This concerns member-1 and member-2"))
		chrome.Do(t, ctx, "confirm", chromedp.Click("[data-test=confirm]:enabled"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=note]", "gets no new clients"))
		chrome.Until(t, ctx, `document.querySelectorAll('main [data-test=undrain]').length === 2`) // on both members
		chrome.Do(t, ctx, "take it back", chromedp.Click(first+" [data-test=undrain]"), chromedp.Click("[data-test=confirm]:enabled"))
		chrome.Until(t, ctx, `document.querySelectorAll('main [data-test=undrain]').length === 0`)
	})
	t.Run("drain a server in every service", func(t *testing.T) {
		last := "main [data-test=back-ends] tbody tr:last-child"
		for _, step := range []struct{ button, note string }{{"drain", "gets no new clients"}, {"undrain", "gets clients again"}} {
			chrome.Do(t, ctx, "ask", chromedp.Click(last+" [data-test="+step.button+"]"))
			chrome.Until(t, ctx, chrome.Shows("[data-test=dialog]", "applies to services quotes and wiki"))
			chrome.Do(t, ctx, "confirm", chromedp.Click("[data-test=confirm]:enabled"))
			chrome.Until(t, ctx, chrome.Shows("[data-test=note]", step.note))
			chrome.Until(t, ctx, chrome.Shows("[data-test=note]", "applies to services quotes and wiki"))
		}
		chrome.Until(t, ctx, `document.querySelectorAll('main [data-test=undrain]').length === 0`)
	})
	t.Run("the member that answers dies", func(t *testing.T) {
		address.leadTo(c.members[1])
		address.CloseClientConnections()
		chrome.Until(t, ctx, `document.getElementById('link').dataset.state === 'open' && document.getElementById('link').textContent.includes('member-2')`)
	})
	done()
	if *harness.Update {
		drawOverview(t, ctx)
	}
}
