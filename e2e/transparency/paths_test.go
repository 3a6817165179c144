//go:build linux

package transparency

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

var (
	direct      = webapp.Setup{Name: "direct"}
	none        = webapp.Setup{Name: "none"}
	grace       = webapp.Setup{Name: "grace", Options: webapp.Grace}
	all         = webapp.Setup{Name: "all", Options: webapp.All}
	socketProxy = []webapp.Setup{{Name: "proxy", Options: webapp.SocketProxy}, {Name: "proxy+grace", Options: webapp.SocketProxy | webapp.Grace}}

	bothRates = []webapp.Rate{webapp.Slow, webapp.Fast}
	slowRate  = bothRates[:1]
	fastRate  = bothRates[1:]

	messages  = []webapp.Workload{webapp.SocketDownload, webapp.SocketSnapshot, webapp.SocketUpload}
	transfers = []webapp.Workload{webapp.StreamDownload, webapp.StreamUpload}
	rotation  = []webapp.Workload{webapp.StreamRotation}
	pauses    = []webapp.Workload{webapp.SocketPause, webapp.StreamPause}
	repeats   = []webapp.Workload{webapp.StreamTwice, webapp.GzipTwice}
	cached    = append(repeats, webapp.StreamDownload)

	plain    = path{name: "plain", route: webapp.Plain}
	secure   = path{name: "tls", route: webapp.OwnTLS}
	worker   = path{name: "worker", route: webapp.Plain} // Chromium adds the service worker to workloads that repeat
	ownCache = path{name: "cache", route: webapp.Plain, cache: webapp.OwnCache}
	varnish  = path{name: "varnish", route: webapp.Plain, cache: webapp.Varnish}
)

// everyRuntime is what Go and Node both run.
var everyRuntime = []grid{
	{plain, webapp.Setups, fastRate, slices.Concat(messages, transfers)},
	{plain, []webapp.Setup{none, grace, all}, slowRate, slices.Concat(messages, transfers)},
	{plain, []webapp.Setup{grace, all}, bothRates, rotation},
	{plain, webapp.Setups, slowRate, pauses},
	{plain, socketProxy, bothRates, messages},
	{plain, socketProxy, slowRate, pauses[:1]},
	{ownCache, []webapp.Setup{none, grace, all}, fastRate, cached},
}

// Whatever completes on a slow path without an option or our library completes with it, with the same result, and in at most
// 1.2 times the time.
//
//ci:paths
//ci:must-run
func TestTransparencyOnPaths(t *testing.T) {
	t.Parallel()
	tree := func(t *testing.T) product {
		return product{harness.Kzfast(t), harness.Absolute(t, "../client/js/kzfast.js")}
	}
	check := func(name string, runtime func(*testing.T, product) webapp.Runtime, grids ...grid) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := tree(t)
			for _, c := range p.run(t, runtime(t, p), grids) {
				t.Logf("%s: %.2f s", c.name, c.outcome.Took.Seconds())
				for _, fault := range c.faults() {
					t.Errorf("%s: %s", c.name, fault)
				}
			}
		})
	}
	overHTTP2 := grid{secure, []webapp.Setup{all}, slowRate, slices.Concat(messages, transfers, rotation, pauses)}
	check("go", inGo, append(everyRuntime, overHTTP2)...)
	check("node", inNode, everyRuntime...)
	check("varnish", inNode, grid{varnish, []webapp.Setup{grace}, fastRate, cached})
	check("chromium", inChromium,
		grid{plain, []webapp.Setup{none, grace}, slowRate, messages},
		grid{plain, []webapp.Setup{grace}, slowRate, rotation},
		grid{worker, []webapp.Setup{grace, all}, fastRate, repeats},
	)
}

func inGo(t *testing.T, _ product) webapp.Runtime       { return webapp.GoRuntime(t) }
func inNode(t *testing.T, p product) webapp.Runtime     { return webapp.NodeRuntime(t, p.library) }
func inChromium(t *testing.T, _ product) webapp.Runtime { return webapp.ChromiumRuntime(t) }
