//go:build linux

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestWithChromiumPrices runs docs/recipes/prices.md: each member is killed in turn, and the page misses no price.
func TestWithChromiumPrices(t *testing.T) {
	t.Parallel()
	node := harness.Installed(t, "node", "nodejs")
	tab := chrome.Browser(t, "")
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
	feed := harness.FreePort()
	harness.Start(t, f.Dir, "prices", nil, node, harness.Absolute(t, harness.Recipes+"prices.mjs"), harness.Itoa(feed))
	run := func(m *harness.Member) {
		m.RunRecipe(harness.Absolute(t, harness.Recipes+"conf/prices.xml"), "localhost", map[string]string{"feed": "127.0.0.1:" + harness.Itoa(feed)})
	}
	for _, m := range f.Members {
		run(m)
	}
	for _, m := range f.Members {
		m.NamesPlaces("/prices")
	}
	if err := chromedp.Do(tab, chromedp.Navigate(fmt.Sprintf("http://localhost:%d/", f.Port))); err != nil {
		t.Fatal(err)
	}
	var heard, missed, lost int
	read := func() int {
		text, err := chromedp.Run(tab, chromedp.Evaluate[string]("document.getElementById('count').innerText"))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = fmt.Sscanf(text, "heard %d, missed %d, connection lost %d times", &heard, &missed, &lost)
		return heard
	}
	hears := func() {
		t.Helper()
		before := read()
		harness.Eventually(t, harness.Patience, func() bool { return read() >= before+20 }, "the page hears no more prices after %d", before)
	}
	hears()
	for _, m := range f.Members {
		m.Kill()
		hears()
		run(m)
		m.NamesPlaces("/prices")
	}
	if hears(); missed != 0 || lost == 0 {
		t.Errorf("%sthe page has heard %d prices and missed %d; its connection was lost %d times", integrity.MarkIf(missed != 0), heard, missed, lost)
	}
}
