// Package build tells what this program was built from. The release is that of the source, however it was
// built. The commit comes from:
//
//	make build               Go's record in the program
//	go install ...@latest    the module's version, which names a commit or a tag
//	make dist                what the linker was told (release/build.go); these programs have no record
//	                         of Go, which would not be the same wherever a commit is built
package build

import (
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

// release is that of this source, and of every program, package, image and chart that is made of it.
// docs/dev/recipes.md says how to raise it. It is a variable for tests, which have the linker set another:
// -X github.com/kzfast/kzfast/internal/util/build.release=1.9.0.
var release = "1.10.0"

// The linker may set these: -X github.com/kzfast/kzfast/internal/util/build.commit=0123456789ab.
var commit, date string

// A Source is what a program was built from.
type Source struct {
	Release string // such as 1.9.0
	// Commit is what git knows the source by: the first 12 digits of a commit, with -dirty behind it if
	// files were changed, or the tag of a release; "unknown" if the build did not tell.
	Commit string
	Time   time.Time // of the commit; zero if the build did not tell
}

// This tells about the running program.
var This = sync.OnceValue(func() Source {
	if commit != "" {
		at, _ := time.Parse(time.RFC3339, date)
		return Source{release, commit, at}
	}
	info, _ := debug.ReadBuildInfo()
	return read(info)
})

// commitVersion is how Go names a commit that has no tag, with the time and the commit at the end.
var commitVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

// read finds the source in what Go has recorded; info may be nil.
func read(info *debug.BuildInfo) Source {
	s := Source{Release: release, Commit: "unknown"}
	if info == nil {
		return s
	}
	module, _, _ := strings.Cut(info.Main.Version, "+")
	if m := commitVersion.FindStringSubmatch(module); m != nil {
		s.Commit = m[2]
		s.Time, _ = time.Parse("20060102150405", m[1])
	} else if strings.HasPrefix(module, "v") {
		s.Commit = module
	}
	git := make(map[string]string)
	for _, set := range info.Settings {
		git[set.Key] = set.Value
	}
	if revision := git["vcs.revision"]; revision != "" {
		s.Commit = revision[:min(len(revision), 12)]
		s.Time, _ = time.Parse(time.RFC3339, git["vcs.time"])
	}
	if git["vcs.modified"] == "true" {
		s.Commit += "-dirty"
	}
	return s
}
