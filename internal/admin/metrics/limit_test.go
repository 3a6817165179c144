package metrics

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/util/panics"
)

// tenants has the count of each service. One without an entry has no series.
type tenants map[int]uint64

const numTenants = maxSeries + 200

func (c tenants) measure(e Emitter) {
	for i := range numTenants {
		if n, ok := c[i]; ok {
			e.Value(ServiceExceptions, float64(n), strconv.Itoa(i))
			e.Histogram(TLSHandshakeDuration, []uint64{n}, float64(n), strconv.Itoa(i))
		}
	}
}

func (c tenants) count(from, to int, n uint64) {
	for i := from; i < to; i++ {
		c[i] += n
	}
}

func (c tenants) remove(from, to int) {
	for i := from; i < to; i++ {
		delete(c, i)
	}
}

// A monitor scrapes, and adds up the increases of all series as Prometheus does.
type monitor struct {
	t      *testing.T
	latest map[string]float64
}

func (m *monitor) wantIncrease(h http.Handler, after string, want float64) {
	m.t.Helper()
	rec := httptest.NewRecorder()
	h.ServeHTTP(rec, httptest.NewRequestWithContext(m.t.Context(), http.MethodGet, "/metrics", nil))
	now := make(map[string]float64)
	for _, metric := range []string{ServiceExceptions.Name, TLSHandshakeDuration.Name + "_count"} {
		increase, series := 0.0, 0
		for line := range strings.Lines(rec.Body.String()) {
			var name string
			var value float64
			if !strings.HasPrefix(line, metric+"{") {
				continue
			}
			if _, err := fmt.Sscan(line, &name, &value); err != nil || value < m.latest[name] {
				m.t.Errorf("after %s: %s was %v before; %v", after, line, m.latest[name], err)
			}
			now[name], increase, series = value, increase+value-m.latest[name], series+1
		}
		if increase != want || series > maxSeries+1 {
			m.t.Errorf("after %s: the %d series of %s have increased by %v, want %v", after, series, metric, increase, want)
		}
	}
	m.latest = now
}

func TestCountersBeyondTheLimitOnlyCount(t *testing.T) {
	c, m := tenants{}, monitor{t: t}
	h := Handler(new(panics.Catcher), c.measure)
	c.count(200, numTenants, 10)
	m.wantIncrease(h, "filling the limit", 10*maxSeries)
	c.count(100, 200, 1)
	m.wantIncrease(h, "new series in front of the others", 100)
	c.remove(100, 150)
	m.wantIncrease(h, "the end of some excess", 0)
	c.remove(500, 600)
	c.count(0, 100, 1)
	m.wantIncrease(h, "replacing series", 100)
	if m.latest[ServiceExceptions.Name+`{service="99"}`] != 1 {
		t.Error("a new series has not got a free place")
	}
	c.remove(600, 700)
	c.count(150, 200, 1)
	m.wantIncrease(h, "freeing places", 50)
}

func TestSeriesKeepTheirPlaceInAnUpgrade(t *testing.T) {
	c, m := tenants{}, monitor{t: t}
	h := Handler(new(panics.Catcher), c.measure)
	c.count(200, numTenants, 10)
	m.wantIncrease(h, "filling the limit", 10*maxSeries)
	c.count(100, 200, 1)
	m.wantIncrease(h, "new series", 100)
	c.remove(100, 150)
	m.wantIncrease(h, "the end of some excess", 0)
	for i := range 3 {
		before := h.Snapshot()
		c = tenants{}
		c.count(150, numTenants, 0)
		h = Handler(new(panics.Catcher), c.measure, new(Baseline).Next(before, c.measure).Measure)
		h.Restore(before)
		c.count(i, i+1, 1)
		m.wantIncrease(h, "an upgrade", 1)
	}
}
