//go:build linux

package transparency

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// A difference is an observation that the gateway changed. A missing value is empty.
type difference struct {
	route                webapp.Route
	key, direct, gateway string
	options              webapp.Option
}

func (d difference) String() string {
	return fmt.Sprintf("%s\n\tdirect:  %.600q\n\tgateway: %.600q", d.key, d.direct, d.gateway)
}

// baseline observes the application without a gateway.
func baseline(t *testing.T, app webapp.Application, route webapp.Route) map[string]string {
	direct := app.Observe(t, route, nil)
	app.Verify(t, direct)
	return direct
}

// faults observes the application through a gateway, and returns the differences from direct that are not allowed.
func faults(t *testing.T, app webapp.Application, direct map[string]string, route webapp.Route, g webapp.Gateway) []difference {
	through := app.Observe(t, route, &g)
	both := maps.Clone(direct)
	maps.Copy(both, through)
	var faults []difference
	for _, key := range slices.Sorted(maps.Keys(both)) {
		d := difference{route, key, direct[key], through[key], g.Options}
		if d.direct != d.gateway && !slices.ContainsFunc(allowed, d.isCoveredBy) {
			faults = append(faults, d)
		}
	}
	return faults
}

// checkTransparency compares the application on every route and with every setup.
func checkTransparency(t *testing.T, app webapp.Application) {
	for _, route := range webapp.Routes {
		t.Run(string(route), func(t *testing.T) {
			t.Parallel()
			direct := baseline(t, app, route)
			for _, setup := range webapp.Setups {
				t.Run(setup.Name, func(t *testing.T) {
					for _, fault := range faults(t, app, direct, route, webapp.Gateway{Program: harness.Kzfast(t), Options: setup.Options}) {
						t.Error(fault)
					}
				})
			}
		})
	}
}
