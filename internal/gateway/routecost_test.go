package gateway

import (
	"log/slog"
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// collectAndRead returns a metric of the runtime after a garbage collection.
func collectAndRead(name string) float64 {
	runtime.GC()
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return float64(sample[0].Value.Uint64())
}

//ci:sequential
func TestCostOfAnUnusedRoute(t *testing.T) { // not parallel: it counts for the whole process
	const routes = 2000
	limits := map[string]float64{
		"/gc/heap/live:bytes":                  16_500,
		"/gc/heap/allocs:objects":              270,
		"/sched/goroutines-created:goroutines": 0.5,
	}
	connect := "<connect>http://" + localAddr(t) + "/#/</connect>"
	services := numbered(routes, serviceXML("s#", "http.proxy", "http://"+localAddr(t)+"/#/", connect))
	before := make(map[string]float64)
	for name := range limits {
		before[name] = collectAndRead(name)
	}
	cfg := load(t, services)
	cfg.Gateway.Loops = 1
	g := testkit.Must(Launch(t.Context(), cfg, Options{Logger: slog.New(slog.DiscardHandler)}))
	defer stopGateway(t, g)
	for name, limit := range limits {
		perRoute := (collectAndRead(name) - before[name]) / routes
		t.Logf("%s: %.1f per route", name, perRoute)
		if perRoute > limit {
			t.Errorf("%s has grown by %.1f per route, want at most %.1f", name, perRoute, limit)
		}
	}
}
