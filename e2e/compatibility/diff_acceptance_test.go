//go:build linux

package compatibility

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// changesIn140 are the setups of 1.3.0 that behave differently in 1.4.0, each with the scenario or deployment that shows it.
// One more, the drain of the Helm chart, is outside the comparison.
var changesIn140 = []struct {
	name, subject string
	difference    // was and is are parts of the values
}{
	{"a forged X-Forwarded-For arrives alone", "go-client/file+grace/unversioned/plain",
		difference{"backend | GET /api/rooms/socket-forges-address | X-Forwarded-For", "203.0.113.9, 127.0.0.1", "203.0.113.9"}},
	{"kzfast.js drops messages while it is interrupted", "kzfast.js/grace/unversioned/plain",
		difference{"backend | room socket-unchanged | keystrokes before last", "1500", "1000"}},
	{"the stream of an MCP session does not resume", "mcp/grace/unversioned/plain",
		difference{"client | session-2025-06-18 return | body", "data: during", "data: hello 2"}},
	{"backend connections are counted twice", "go-client/grace/unversioned/plain",
		difference{"metrics | with open WebSockets | gateway_upstream_connections", "5", "10"}},
	{"an affinity cookie outlasts a change in DNS", "dns/affinity/unversioned/plain",
		difference{"client | session after the change | replica", "replica 1", "replica 0"}},
	{"a return needs the same credentials", "returns/grace/unversioned/plain",
		difference{"client | new-token return | body", "data: during", "data: hello 2"}},
	{"--pages allows every method", "another origin, by flags",
		difference{"PUT http://example.com:8080/api/users with 4 bytes | Origin: https://other.example", "status 403", "status 200"}},
	{"a redirect to the public host gets no prefix", "forwarding/prefix-inject/unversioned/plain",
		difference{"client | GET /api/redirect?to={public}/sso/login&proxied | Location", ":PORT/api/sso/login", ":PORT/sso/login"}},
	{"WebSockets with grace count toward kz:connect.maximum", "go-client/maximum+grace/unversioned/plain",
		difference{"client | GET /api/once | queued", "false", "true"}},
}

// Pointed at 1.3.0 and 1.4.0, the comparison reports what changed between them.
//
//ci:not-latest
func TestReleasesComparisonFindsChangesIn140(t *testing.T) {
	harness.ChecksTool(t, "e2e/compatibility/diff_*", "e2e/harness/webapp", "e2e/apps", "e2e/node")
	before, after := version{harness.Release130}, version{harness.Release140}
	goProgram(t, before)
	goProgram(t, after)
	t.Parallel()
	for _, want := range changesIn140 {
		t.Run(want.name, func(t *testing.T) {
			t.Parallel()
			found := differencesIn(t, want.subject, before, after)
			i := slices.IndexFunc(found, func(d difference) bool {
				return d.input == want.input && strings.Contains(d.was, want.was) && strings.Contains(d.is, want.is) && !strings.Contains(d.is, want.was)
			})
			if i < 0 {
				t.Fatalf("not found:\n%v\namong:\n%v", want.difference, found)
			}
			t.Log(found[i])
		})
	}
}

// differencesIn compares two releases in the scenario or deployment with the given name.
func differencesIn(t *testing.T, subject string, before, after version) []difference {
	for _, s := range allScenarios() {
		if s.String() == subject {
			o := newObserver(t, s.app, before, after)
			return differences(o.observe(t, s, mix{before, before}), o.observe(t, s, mix{after, after}))
		}
	}
	for _, d := range deployments {
		if d.name == subject {
			return differences(d.observeRelease(t, before.Release), d.observeRelease(t, after.Release))
		}
	}
	t.Fatalf("the comparison has no subject %q", subject)
	return nil
}
