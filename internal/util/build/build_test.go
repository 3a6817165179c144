package build

import (
	"runtime/debug"
	"testing"
	"time"
)

// The records are those that Go 1.26 makes.
func TestRead(t *testing.T) {
	const revision, day = "eb2d651e2f1c3d4b5a69788796a5b4c3d2e1f00f", "2026-12-24T04:49:03Z"
	git := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: revision}, {Key: "vcs.time", Value: day}, {Key: "vcs.modified", Value: modified}}
	}
	for _, c := range []struct {
		built    string
		module   string
		settings []debug.BuildSetting
		commit   string
		date     string
	}{
		{"go install ...@latest before the first release", "v0.0.0-20261224044903-eb2d651e2f1c", nil, "eb2d651e2f1c", day},
		{"go install ...@main after a release", "v1.2.4-0.20261224044903-eb2d651e2f1c", nil, "eb2d651e2f1c", day},
		{"go install ...@main after a candidate", "v1.2.4-rc.1.0.20261224044903-eb2d651e2f1c", nil, "eb2d651e2f1c", day},
		{"go install ...@v1.2.3", "v1.2.3", nil, "v1.2.3", ""},
		{"go install ...@v1.2.3-rc.1", "v1.2.3-rc.1", nil, "v1.2.3-rc.1", ""},
		{"make build in a clone", "v0.0.0-20261224044903-eb2d651e2f1c", git("false"), "eb2d651e2f1c", day},
		{"make build with changed files", "v0.0.0-20261224044903-eb2d651e2f1c+dirty", git("true"), "eb2d651e2f1c-dirty", day},
		{"make build at a release", "v1.2.3", git("false"), "eb2d651e2f1c", day},
		{"make build at a release with changed files", "v1.2.3+dirty", git("true"), "eb2d651e2f1c-dirty", day},
		{"make build of unpacked files", "(devel)", nil, "unknown", ""},
	} {
		got := read(&debug.BuildInfo{Main: debug.Module{Path: "github.com/kzfast/kzfast", Version: c.module}, Settings: c.settings})
		date := ""
		if !got.Time.IsZero() {
			date = got.Time.Format(time.RFC3339)
		}
		if got.Release != release || got.Commit != c.commit || date != c.date {
			t.Errorf("%s: got %s %s %s, want %s %s %s", c.built, got.Release, got.Commit, date, release, c.commit, c.date)
		}
	}
	if got := read(nil); got.Release != release || got.Commit != "unknown" {
		t.Errorf("without a record: got %+v", got)
	}
}
