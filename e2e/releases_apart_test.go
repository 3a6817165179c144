//go:build linux

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/admin/api"
)

// Members of releases that do not understand each other are no cluster. Operators hear of it at once, with both
// releases and what to do.
func TestReleasesApart(t *testing.T) {
	t.Parallel()
	first := releases[0]
	f := newFleet(t, fleetSpec{Members: 2, Cluster: []setting{{"kz:key-file", clusterKey(t)}}})
	f.members[0].program = first.program(t)
	for _, m := range f.members {
		m.start()
	}
	began := time.Now()
	f.wantAlarm(f.members[1], "member_release", "this one", first.commit, "zero-downtime.md")
	t.Logf("raised after %v", time.Since(began))
}

// wantAlarm waits for an alarm of m with these words.
func (f *fleet) wantAlarm(m *member, name string, words ...string) {
	f.t.Helper()
	var c api.Cluster
	if !holds(patience, func() bool {
		c = api.Cluster{}
		(&operator{m.adminSocket(), f.t, "http://member/api/v1/"}).do("GET cluster", &c)
		return slices.ContainsFunc(c.Alarms, func(a api.Alarm) bool {
			return a.Name == name && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(a.Text+" "+a.Remedy, w) })
		})
	}) {
		f.t.Fatalf("%s raises %+v, want %s with %q", m.name, c.Alarms, name, words)
	}
}
