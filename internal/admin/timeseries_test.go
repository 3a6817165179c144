package admin

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		time.Sleep(time.Second / 2) // the tests change figures between two readings
		for range 70 {
			g.members[1].set(func() { g.members[1].figures.OpenedTotal += 5; g.members[1].figures.Files++ })
			time.Sleep(time.Second)
		}
		for query, want := range map[string]struct {
			values int
			step   float64
			files  float64 // the last one
		}{
			"range=300": {300, 1, 70}, "range=3600": {360, 10, 70}, "range=86400": {1440, 60, 65},
		} {
			var l api.List[api.Series]
			if code := g.ask("GET timeseries?member=member-2&figure=opened,files&"+query, &l); code != http.StatusOK || len(l.Items) != 2 {
				t.Fatalf("%s: status %d, %+v", query, code, l)
			}
			opened, files := l.Items[0], l.Items[1]
			if len(opened.Values) != want.values || opened.Step != want.step || opened.Values[0] != nil {
				t.Errorf("%s: %d values of %v s", query, len(opened.Values), opened.Step)
			}
			if v := opened.Values[want.values-1]; v == nil || *v != 5 {
				t.Errorf("%s: the rate is not 5: %v", query, v)
			}
			if v := files.Values[want.values-1]; v == nil || *v != want.files {
				t.Errorf("%s: files are %v", query, *v)
			}
			if end := opened.Start.Add(time.Duration(float64(want.values) * want.step * 1e9)); time.Until(end) < 0 || time.Until(end) > time.Minute {
				t.Errorf("%s: ends at %v, now is %v", query, end, time.Now())
			}
		}
		for _, query := range []string{"figure=sessions&range=5", "figure=cpus", ""} {
			if code := g.ask("GET timeseries?"+query, nil); code != http.StatusBadRequest {
				t.Errorf("%q: status %d", query, code)
			}
		}
	})
}
