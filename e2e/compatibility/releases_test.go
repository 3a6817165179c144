//go:build linux

package compatibility

import (
	"flag"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	// numbered are the releases that have a version number.
	numbered = harness.Releases[2:]
	// since110 are the releases that have tunnels and backend handover.
	since110 = harness.Releases[3:]
	// since120 are the releases whose upgrade keeps requests in flight.
	since120 = harness.Releases[4:]
	// since130 are the releases that have kz:client.grace.
	since130 = harness.Releases[5:]
)

var latestOnly = flag.Bool("latest", false, "run a test that repeats for each release only with the latest one")

// chosen returns the releases for which a test repeats: all of these, or with -latest only [harness.Latest].
func chosen(releases []*harness.Release) []*harness.Release {
	if *latestOnly {
		return []*harness.Release{harness.Latest}
	}
	return releases
}

// besideEach runs a test with the program of each release.
func besideEach(t *testing.T, releases []*harness.Release, test func(t *testing.T, old string)) {
	t.Helper()
	for _, r := range chosen(releases) {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, r.Program(t))
		})
	}
}
