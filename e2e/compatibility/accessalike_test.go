//go:build linux

package compatibility

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/accessmodel"
)

// Refusing every ambiguous spelling would pass the generated test too. But a client that passes every rule of every
// accept must go on getting what it has got.
func TestReleasesServeAuthorizedClientsAlike(t *testing.T) {
	t.Parallel()
	release, tree := harness.AccessStarter(t, harness.Latest.Program(t)), harness.AccessStarter(t, harness.Kzfast(t))
	o := accessmodel.Options{Port: harness.FreePort(), Portable: true, Authorized: true}
	lab := accessmodel.NewLab(t, o.Port)
	compared := 0
	var differences [][2]*accessmodel.Observation
	for c := range accessmodel.Cases(o, 60, 200) {
		befores, afters := lab.Run(t, c, release), lab.Run(t, c, tree)
		for i, before := range befores {
			after := afters[i]
			if len(before.Arrivals) == 0 || !before.PassesEveryRule() {
				continue
			}
			if compared++; accessResult(before) != accessResult(after) || !keepsIdentity(before, after) {
				differences = append(differences, [2]*accessmodel.Observation{before, after})
			}
		}
	}
	t.Logf("%d requests compared", compared)
	slices.SortStableFunc(differences, func(a, b [2]*accessmodel.Observation) int {
		return len(a[0].Request.Mutations) - len(b[0].Request.Mutations)
	})
	for i, d := range differences[:min(len(differences), 10)] {
		t.Errorf("difference %d of %d\nrelease: %s\ntree:    %s\n%s", i+1, len(differences), accessResult(d[0]), accessResult(d[1]), d[0])
	}
}

// accessResult is what must stay the same. The body of an emulated WebSocket or an event stream has random IDs.
func accessResult(o *accessmodel.Observation) string {
	text := fmt.Sprint(o.Response.Status)
	for _, a := range o.Arrivals {
		text += fmt.Sprintf(", %s %s at %s with %d bytes", a.Method, a.Target, a.Header.Values("Host"), a.BodyBytes)
	}
	return fmt.Sprintf("%s, greeted %t", text, o.Response.HasGreeting())
}

// keepsIdentity reports whether a backend that was told the real user still is.
func keepsIdentity(before, after *accessmodel.Observation) bool {
	usersBefore, _ := before.Arrivals[0].Identity()
	usersAfter, _ := after.Arrivals[0].Identity()
	user := before.Request.Client.User
	return !slices.Contains(usersBefore, user) || slices.Contains(usersAfter, user)
}
