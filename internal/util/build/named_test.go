package build

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

var update = flag.Bool("update", false, "write the release into the files that name it")

// What is made without our own tools names the release in files of its own. They follow build.go.
func TestReleaseIsNamed(t *testing.T) {
	for _, f := range []struct {
		file    string
		pattern string // whose group is the release
		times   int
	}{
		{"client/js/package.json", `"version": "(.*)"`, 1},
		{"client/js/package-lock.json", `"name": "kzfast",\s+"version": "(.*)"`, 2},
		{"deploy/helm/kzfast/Chart.yaml", `(?:version|appVersion): "?([^\s"]*)`, 2},
	} {
		path := filepath.Join("../../..", f.file)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(`(?m)^\s*`+f.pattern).FindAllSubmatchIndex(text, -1)
		if len(found) != f.times {
			t.Errorf("%s names %d releases, want %d", f.file, len(found), f.times)
		}
		var now []byte
		end := 0
		for _, at := range found {
			if named := string(text[at[2]:at[3]]); named != release && !*update {
				t.Errorf("%s names release %q, and internal/util/build/build.go %s: make golden", f.file, named, release)
			}
			now = append(append(now, text[end:at[2]]...), release...)
			end = at[3]
		}
		if *update {
			if err := os.WriteFile(path, append(now, text[end:]...), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}
