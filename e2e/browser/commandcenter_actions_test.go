//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// The dialogs show the sentences that the command line prints for a dry run.
func TestWithChromiumDialogsShowTheGatewaysPreview(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	r.WriteUsers()
	primary, standby := harness.NewReplica(t, "127.0.0.1", "primary"), harness.NewReplica(t, "127.0.0.1", "standby")
	standby.Stop()
	r.RunCluster("<kz:gateway>" + harness.Elements("kz:drain.mode", "finish", "kz:admin.realm", "demo", "kz:admin.role", "AUTHORIZED") + "</kz:gateway>" +
		harness.Svc("site", "http.proxy", "http", "/site", harness.Elements("connect", "http://"+primary.Addr, "connect", "http://"+standby.Addr), "") +
		harness.Svc("console", "directory", "http", "/commandcenter", "", harness.Props("directory", "/commandcenter")) + harness.Realm("Basic"))
	r.SeeOneAnother()
	m, peer := r.Members[0], r.Members[1]
	ctx := chrome.NewBrowser(t)
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://"+m.Addr()+"/commandcenter/#/services/site"))
	chrome.LogIn(t, ctx, "joe", "welcome")
	wantDialog := func(command string, parts ...string) {
		t.Helper()
		said, _ := m.Operates(strings.Fields(command + " --dry-run -o json")...)
		var preview api.Done
		if err := json.NewDecoder(strings.NewReader(said)).Decode(&preview); err != nil {
			t.Fatalf("kzfast %s: %v\n%s", command, err, said)
		}
		for _, text := range slices.Concat(parts, []string{preview.Text}, preview.Details, preview.Warnings) {
			chrome.Until(t, ctx, fmt.Sprintf("document.querySelector('dialog')?.textContent.toLowerCase().includes(%q)", strings.ToLower(text)))
		}
	}
	visit := func(page, button string) {
		t.Helper()
		chrome.Do(t, ctx, "go to "+page, chromedp.Evaluate[chromedp.Void](fmt.Sprintf("void (location.hash = '#/%s')", page)))
		chrome.Until(t, ctx, chrome.Shows("main h1", page[strings.Index(page, "/")+1:]))
		chrome.Do(t, ctx, "ask", chromedp.Click("main [data-test="+button+"]"))
	}

	chrome.Until(t, ctx, chrome.Shows("[data-test=back-ends] tbody tr:nth-child(2) .state", "unchecked"))
	visit("services/site", "drain")
	chrome.Until(t, ctx, chrome.Shows("[data-test=warning]", "connection refused"))
	chrome.Until(t, ctx, chrome.Shows("[data-test=consequence]", "concerns "+m.Name+" and "+peer.Name))
	chrome.Until(t, ctx, `document.querySelector('[data-test=confirm]').disabled`)
	chrome.Do(t, ctx, "drain anyway", chromedp.Click("[data-test=force]"), chromedp.Click("[data-test=confirm]:enabled"))
	chrome.Until(t, ctx, `document.querySelectorAll('main [data-test=undrain]').length === 2`) // on both members of this host

	visit("services/console", "stop")
	wantDialog("services stop console --member all", "locked out")
	chrome.Do(t, ctx, "cancel", chromedp.Click("[data-test=cancel]"))

	visit("members/"+peer.Name, "drain")
	wantDialog("drain --member "+peer.Name, "except resumable sessions", "can go to "+m.Name)
	chrome.Do(t, ctx, "choose a deadline", chromedp.Click("[name=deadline][value='5m']"))
	wantDialog("drain --deadline 5m --member "+peer.Name, "closed shortly before the deadline")
}
