//go:build linux

package browser

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

const (
	disconnected = `document.getElementById('link')?.dataset.state === 'cut'`
	canConfirm   = `document.querySelector('dialog[open] [data-test=confirm]:enabled')`
	cannotAct    = `document.querySelector('dialog[open] [data-test=confirm]:disabled') && document.querySelector('[data-test=blocked]')`
)

// servedBy is the condition that the page is live, and served by m.
func servedBy(m *harness.Member) string {
	return `document.getElementById('link')?.dataset.state === 'open' && ` + chrome.Shows("#link", m.Name)
}

func showPage(t *testing.T, ctx context.Context, page string) {
	t.Helper()
	chrome.Do(t, ctx, "go to "+page, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`void (location.hash = '#/%s')`, page)))
	chrome.Until(t, ctx, fmt.Sprintf(`document.querySelector('main').dataset.page === %q.split('/')[0]`, page))
}

// wantStale checks that the page presents nothing as current: no state, no green, and no action.
func wantStale(t *testing.T, ctx context.Context) {
	t.Helper()
	chrome.Until(t, ctx, disconnected+` && document.querySelector('[data-test=cut]')`)
	chrome.See(t, ctx, `(() => {
		const main = document.querySelector('main'), all = (selector) => [...main.querySelectorAll(selector)];
		const isGreen = (colour) => (([r, g, b]) => g > r + 40 && g > b + 20)(colour.match(/[\d.]+/g).map(Number));
		return [
			...all('.state').filter((e) => !/unknown|note|warning|critical/.test(e.textContent)),
			...all('*').filter((e) => isGreen(getComputedStyle(e).color)),
			...all('button:enabled').filter((e) => /^(Drain|Undrain|Shut down|Forget|Close|Stop|Start|Restart|Enable|Disable)/.test(e.textContent)),
			...all('h1, p').filter((e) => /\bup\b|Connected to|no alarms/.test(e.textContent)),
		].map((e) => main.dataset.page + ': ' + e.outerHTML).join('\n');
	})()`, "")
}

// The page of kzfast commandcenter goes on while any member of the host runs, and comes back when one is restarted.
func TestWithChromiumConsoleSurvivesItsMember(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	f.Start()
	first, second := f.Members[0], f.Members[1]
	ctx := chrome.NewBrowser(t)
	chrome.Do(t, ctx, "start the browser", chromedp.EmulateViewport(1280, 900))
	link, _ := chrome.Link(t, first)
	chrome.Do(t, ctx, "open the link", chromedp.Navigate(link))
	defer chrome.Listen(t, ctx)()
	chrome.Until(t, ctx, `document.querySelectorAll('[data-test=member-tile][data-state=up]').length === 2`)
	first.WaitFor("operator logged in", 0, harness.Patience)

	first.Kill()
	chrome.Until(t, ctx, servedBy(second)+" && "+chrome.Shows("[data-test=alarms]", first.Name))
	first.Start()
	chrome.Until(t, ctx, `document.querySelectorAll('[data-test=member-tile][data-state=up]').length === 2`)

	second.Signal(syscall.SIGSTOP)
	chrome.Until(t, ctx, servedBy(first))
	second.Kill()

	// The last member is restarted under an open dialog.
	connect := func() *harness.WSConn {
		c, err := harness.Open(harness.Plain, first.Addr(), first.URI())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	connect()
	showPage(t, ctx, "sessions")
	chrome.Do(t, ctx, "ask to close the session", chromedp.Click("[data-test=close-session]"))
	chrome.Until(t, ctx, canConfirm)
	first.Kill()
	chrome.Until(t, ctx, cannotAct+" && "+chrome.Shows("[data-test=cut]", "kzfast run"))
	wantStale(t, ctx)
	first.Start()
	other := connect()
	chrome.Until(t, ctx, servedBy(first)+" && "+canConfirm)
	chrome.Do(t, ctx, "confirm", chromedp.Click("[data-test=confirm]:enabled"))
	chrome.Until(t, ctx, `document.querySelector('dialog [role=alert], [data-test=note] p')`)
	if err := other.Echo("hello"); err != nil {
		t.Errorf("the dialog has closed another client's session: %v", err)
	}

	// A page that is loaded while no member runs comes back too.
	first.Kill()
	chrome.Do(t, ctx, "reload", chromedp.Evaluate[chromedp.Void](`void location.reload()`))
	awaitAcrossLoads(t, ctx, chrome.Shows("body", "This page reloads by itself"))
	second.Start()
	awaitAcrossLoads(t, ctx, servedBy(second))

	chrome.Do(t, ctx, "log out", chromedp.Click("[data-test=logout]"))
	chrome.Until(t, ctx, chrome.Shows("[data-test=logged-out]", "kzfast commandcenter")+` && !document.querySelector('[name=password]')`)

	// Without its process, the page says how to get a new one.
	link, endConsole := chrome.Link(t, second)
	chrome.Do(t, ctx, "open a new link", chromedp.Navigate(link))
	chrome.Until(t, ctx, servedBy(second))
	endConsole()
	chrome.Until(t, ctx, chrome.Shows("[data-test=cut]", "kzfast commandcenter"))
	wantStale(t, ctx)
}

// awaitAcrossLoads is [chrome.Until] for a page that may be replaced meanwhile.
func awaitAcrossLoads(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	harness.Eventually(t, harness.Patience, func() bool {
		holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("!!("+condition+")"))
		return err == nil && holds
	}, "the page does not come to %s", condition)
}

// An operator on a third host uses the console of a cluster that has formed by multicast, with TLS and a realm,
// while the network and the serving member fail without a word.
func TestWithChromiumRemoteConsoleWithoutConnection(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	const workstation = 2
	lab := harness.NewLab(t, 3)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Lab: lab, Discovery: harness.Multicast, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	store, _ := harness.MakeCertificate(t, f.Hosts()...)
	users := harness.Elements("type", "file", "success", "required", "options", harness.Elements("file", harness.Absolute(t, "../conf/testdata/legacy/jaas-config.xml")))
	for _, m := range f.Members {
		m.Conf.Store = store
		m.Conf.Realm = "<realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme>" +
			"<login-modules><login-module>" + users + "</login-module></login-modules></authentication></realm>"
		m.Conf.Gateway = []harness.Setting{{Name: "kz:admin.listen", Text: m.IP + ":9443"}, {Name: "kz:admin.realm", Text: "staff"}}
	}
	f.Start()
	serving := f.Members[0]
	ctx := chrome.NewBrowserBy(t, func(argv ...string) []string {
		return lab.Command(workstation, "/etc/hosts", append(argv, "--ignore-certificate-errors", "--no-proxy-server")...)
	})
	chrome.Do(t, ctx, "open the console", chromedp.EmulateViewport(1280, 900), chromedp.Navigate("https://"+serving.IP+":9443/"))
	defer chrome.Listen(t, ctx)()
	chrome.LogIn(t, ctx, "admin", "admin")
	chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "Members: 2"))
	showPage(t, ctx, "services/echo")
	chrome.Until(t, ctx, `document.querySelector('main .state.good') && document.querySelector('[data-test=stop]')`)

	lab.Pull(workstation)
	wantStale(t, ctx)
	updated, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.querySelector('[data-test=updated]').textContent`))
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range []string{"overview", "members", "members/member-2", "balancer", "services", "sessions", "configuration", "certificates", "events", "refusals", "checks", "about"} {
		showPage(t, ctx, page)
		wantStale(t, ctx)
	}
	chrome.Do(t, ctx, "log out", chromedp.Click("[data-test=logout]"))
	chrome.Until(t, ctx, chrome.Shows("[data-test=note]", "logout failed")+` && !document.querySelector('[data-test=login]')`)
	chrome.See(t, ctx, `document.querySelector('[data-test=updated]').textContent`, updated) // after several retries

	// The request to log out may still have been on its way.
	lab.Plug(workstation)
	chrome.Until(t, ctx, servedBy(serving)+` || document.querySelector('[data-test=login]')`)
	if chrome.CountElements(t, ctx, "[data-test=logout]") > 0 {
		chrome.Do(t, ctx, "log out again", chromedp.Evaluate[chromedp.Void](`void document.querySelector('[data-test=logout]')?.click()`))
	}
	chrome.Until(t, ctx, `document.querySelector('[data-test=login]')`)
	chrome.Do(t, ctx, "load the console again", chromedp.Navigate("https://"+serving.IP+":9443/"))
	chrome.LogIn(t, ctx, "admin", "admin")
	chrome.Until(t, ctx, servedBy(serving))

	showPage(t, ctx, "members/member-2")
	chrome.Do(t, ctx, "ask to drain", chromedp.Click("main [data-test=drain]"))
	chrome.Until(t, ctx, canConfirm)
	serving.Signal(syscall.SIGSTOP)
	chrome.Until(t, ctx, cannotAct)
	wantStale(t, ctx)
	serving.Kill()
	serving.Start()
	chrome.Until(t, ctx, servedBy(serving)+` && !document.querySelector('[data-test=blocked], main[data-stale]')`)
}
