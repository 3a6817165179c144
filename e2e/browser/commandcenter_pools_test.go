//go:build linux

package browser

import (
	"context"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestWithChromiumCommandCenterShowsAPoolOnce(t *testing.T) {
	t.Parallel()
	ctx := chrome.NewBrowser(t)
	running, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	c, err := newMadeUpCluster(running, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	const backend = "http://10.0.0.7:3000/"
	services := []api.Service{
		{Name: "page", Type: "http.proxy"},
		{Name: "socket", Type: "proxy"},
		{Name: "pool://app", Type: "pool", Connects: []string{backend}, BackEnds: []api.Target{{URI: backend, State: "active"}}},
	}
	for i := range services {
		services[i].Member, services[i].Pool, services[i].State = c.members[0].id(), "app", "up"
	}
	address, mux := newServiceAddress(t, c.members[0]), http.NewServeMux()
	mux.Handle("/", *address.member.Load())
	mux.HandleFunc("GET /ops/center/api/v1/services", func(w http.ResponseWriter, _ *http.Request) {
		api.WriteJSON(w, http.StatusOK, "application/json", api.List[api.Service]{Items: services})
	})
	address.member.Store(new(http.Handler(mux)))

	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(address.URL+"/ops/center/#/services"))
	chrome.LogIn(t, ctx, "ann", chrome.MadeUpPassword)
	chrome.Until(t, ctx, chrome.Shows("[data-test=pools]", "app"))
	if n := chrome.CountElements(t, ctx, "[data-test=services] tbody tr"); n != 2 {
		t.Errorf("%d services are listed, want 2", n)
	}
	for _, step := range []struct{ link, title string }{{"[data-test=pools] a", "app"}, {`main a[href="#/services/page"]`, "page"}} {
		chrome.Do(t, ctx, "go to "+step.title, chromedp.Click(step.link))
		chrome.Until(t, ctx, chrome.Shows("main h1", step.title))
		chrome.Until(t, ctx, chrome.Shows("main [data-test=back-ends]", backend))
		if n := chrome.CountElements(t, ctx, "main [data-test=drain]"); n != 1 {
			t.Errorf("%s has %d drain buttons, want 1", step.title, n)
		}
	}
}
