//go:build linux

package compatibility

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// unreleasedDefaults is the version of the defaults that only this tree has.
const unreleasedDefaults = "1.5"

// An operator cannot upgrade the clients with the gateway. So the client libraries of the latest release tell their
// applications the same when the gateway gets this tree's new defaults.
func TestReleasesLibrariesWithNewDefaults(t *testing.T) {
	latest := version{harness.Latest}
	goProgram(t, latest)
	t.Parallel()
	for _, s := range allScenarios() {
		if s.app.program == nil || s.route != webapp.Plain || s.defaults != releasedDefaults[len(releasedDefaults)-1] ||
			!slices.Contains([]string{"none", "grace", "proxy+grace"}, s.setup.name) {
			continue
		}
		t.Run(s.app.name+"/"+s.setup.name, func(t *testing.T) {
			t.Parallel()
			o, upgraded := newObserver(t, s.app, latest), s
			upgraded.defaults = unreleasedDefaults
			was, is := o.observe(t, s, mix{latest, latest}), o.observe(t, upgraded, mix{tree, latest})
			for _, failure := range compareResults[correction](clientEvents(was), clientEvents(is), nil) {
				t.Error(failure)
			}
		})
	}
}

func clientEvents(all results) results {
	events := maps.Clone(all)
	maps.DeleteFunc(events, func(key string, _ []string) bool { return !strings.HasSuffix(key, "| events") })
	return events
}
