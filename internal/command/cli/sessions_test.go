package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// pagedSessions are a gateway's pages, by sort and cursor. It refuses all others.
type pagedSessions map[[2]string]api.SessionPage

func (p pagedSessions) RoundTrip(r *http.Request) (*http.Response, error) {
	w, q := httptest.NewRecorder(), r.URL.Query()
	page, ok := p[[2]string{q.Get("sort"), q.Get("cursor")}]
	if !ok {
		w.WriteHeader(http.StatusBadRequest)
	}
	err := json.NewEncoder(w).Encode(page)
	return w.Result(), err
}

func TestAllSessionsAreSortedByTheClientWherePossible(t *testing.T) {
	page := func(next string, ids ...uint32) api.SessionPage {
		p := api.SessionPage{Total: len(ids), Matched: len(ids), Next: next}
		for _, id := range ids {
			p.Items = append(p.Items, api.Session{Member: "a", ID: id})
		}
		return p
	}
	partial := page("", 1)
	partial.Missing = []api.Missing{{Member: "b", Reason: "an older release"}}
	for name, pages := range map[string]pagedSessions{
		"unsorted, with a repeat": {{"none", ""}: page("x", 2, 4), {"none", "x"}: page("", 4, 1, 3)},
		"an older gateway":        {{"-id", ""}: page("", 4, 3, 2, 1)},
		"an older member":         {{"none", ""}: partial, {"-id", ""}: page("", 4, 3, 2, 1)},
	} {
		g := &gateway{base: "http://gw/", http: &http.Client{Transport: pages}, ctx: t.Context()}
		all, err := g.allSessions(url.Values{"sort": {"-id"}})
		var ids []uint32
		for _, s := range all.Items {
			ids = append(ids, s.ID)
		}
		if err != nil || !slices.Equal(ids, []uint32{4, 3, 2, 1}) || all.Total != 4 || all.Matched != 4 {
			t.Errorf("%s: %v, %d of %d: %v", name, ids, all.Matched, all.Total, err)
		}
	}
}
