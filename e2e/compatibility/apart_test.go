//go:build linux

package compatibility

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Members of releases that do not understand each other are no cluster. Operators hear of it at once, with both
// releases and what to do.
func TestReleasesApart(t *testing.T) {
	t.Parallel()
	first := harness.Releases[0]
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	f.Members[0].Program = first.Program(t)
	for _, m := range f.Members {
		m.Start()
	}
	began := time.Now()
	f.WantAlarm(f.Members[1], "member_release", "this member runs", first.Commit, "zero-downtime.md")
	t.Logf("raised after %v", time.Since(began))
}
