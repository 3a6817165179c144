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
// applications the same when the gateway gets this tree's new defaults, apart from [newDefaultsChanges].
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
			for _, failure := range compareResults(clientEvents(was), clientEvents(is), newDefaultsChanges(s)) {
				t.Error(failure)
			}
		})
	}
}

// newDefaultsChanges lists what the new defaults are meant to change for a released client library.
func newDefaultsChanges(s appScenario) []scenarioCorrection {
	if !s.hasGrace() {
		return nil
	}
	resumes := func(events string) bool { return strings.Contains(events, "during") }
	return []scenarioCorrection{{
		input: `client \| (room socket|stream)-new-theme \| events`, change: func(was, is string) bool { return resumes(was) && !resumes(is) },
		reason: "if no cookie looks random, any may be the login, so kz:client.credentials any requires them all",
	}}
}

func clientEvents(all results) results {
	events := maps.Clone(all)
	maps.DeleteFunc(events, func(key string, _ []string) bool { return !strings.HasSuffix(key, "| events") })
	return events
}
