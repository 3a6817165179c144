//go:build linux

package browser

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// drawOverview makes the picture of a busy cluster.
func drawOverview(t *testing.T, ctx context.Context) {
	t.Helper()
	c, err := newMadeUpCluster(ctx, 3, 15_000)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(c.handler())
	defer server.Close()
	defer server.CloseClientConnections()
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1440, 1000), chromedp.Navigate(server.URL+center))
	chrome.LogIn(t, ctx, "ann", chrome.MadeUpPassword)
	chrome.Until(t, ctx, `document.querySelector('.charts')`)
	chrome.Do(t, ctx, "show 5 minutes", chromedp.Click(".card .choice button"))
	chrome.Until(t, ctx, chrome.Shows(".card .choice [aria-pressed=true]", "5 minutes"))
	chrome.Until(t, ctx, `document.querySelectorAll('.tile .share').length === 6 && ![...document.querySelectorAll('.figure .value')].some(v => v.textContent === '–')`)
	chrome.Picture(t, ctx, "commandcenter")
}

// center is where the Command Center of a made-up cluster is.
const center = "/commandcenter/"

// handler is the Command Center of the first member. Its history begins before the member did.
func (c *madeUpCluster) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", c.members[0].server.Folder(center, false))
	mux.HandleFunc("GET "+center+"api/v1/timeseries", c.past)
	return mux
}

// past answers what the members would have counted.
func (c *madeUpCluster) past(rw http.ResponseWriter, r *http.Request) {
	seconds, _ := strconv.Atoi(r.FormValue("range"))
	step := map[int]time.Duration{300: time.Second, 3600: 10 * time.Second, 86400: time.Minute}[seconds]
	if step == 0 {
		http.Error(rw, "range", http.StatusBadRequest)
		return
	}
	var answer api.List[api.Series]
	now := time.Now().Truncate(step)
	for _, m := range c.members {
		n := len(m.open())
		counted := make([]map[string]float64, seconds/int(step.Seconds())+1)
		start := now.Add(-time.Duration(len(counted)-1) * step)
		for i := range counted {
			text, _ := json.Marshal(m.at(start.Add(time.Duration(i) * step)).figures(n))
			_ = json.Unmarshal(text, &counted[i])
		}
		for _, figure := range strings.Split(r.FormValue("figure"), ",") {
			s := api.Series{Member: m.id(), Figure: figure, Start: start.Add(step), Step: step.Seconds()}
			for i, now := range counted[1:] {
				v, ok := now[figure]
				if !ok {
					v = (now[figure+"Total"] - counted[i][figure+"Total"]) / step.Seconds()
				}
				s.Values = append(s.Values, &v)
			}
			answer.Items = append(answer.Items, s)
		}
	}
	_ = json.NewEncoder(rw).Encode(answer)
}
