// Package recorded checks the current decoders against what the latest release wrote in each format. Only tests use it:
//
//	func TestRecorded(t *testing.T) {
//		recorded.Test(t, recorded.Format{Name: "cookie", Write: write, Read: read})
//	}
//
// With RECORD=1.9.0 in the environment, which 'make record RELEASE=1.9.0' sets, such a test records this
// program's output: the bytes, and next to them each value that it decodes from them.
package recorded

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A Format is an encoding that other releases read.
type Format struct {
	Name  string
	Write func() []byte             // with every field set
	Read  func([]byte) (any, error) // the value, for [Dump]
	Other map[string]string         // by path: why this release reads a value differently from the one that wrote it
}

// Test decodes each release's recording, and checks that none of its values is lost.
func Test(t *testing.T, f Format) {
	t.Helper()
	dir := testdataDir(t)
	if release := os.Getenv("RECORD"); release != "" {
		f.record(t, filepath.Join(dir, release))
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*", f.Name+".bin"))
	if len(files) == 0 {
		t.Errorf("no release has recorded %q", f.Name)
	}
	for _, file := range files {
		release := filepath.Base(filepath.Dir(file))
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(strings.TrimSuffix(file, "bin") + "txt")
		if err != nil {
			t.Fatal(err)
		}
		v, err := f.Read(b)
		if err != nil {
			t.Errorf("%s of %s cannot be read: %v", f.Name, release, err)
			continue
		}
		got := Dump(v)
		for want := range strings.Lines(string(text)) {
			want = strings.TrimSuffix(want, "\n")
			path, _, _ := strings.Cut(want, " = ")
			if f.Other[path] == "" && !slices.Contains(got, want) {
				t.Errorf("%s of %s: lost %s\nread: %s", f.Name, release, want, lineFor(got, path))
			}
		}
	}
}

// lineFor returns the line for a path.
func lineFor(lines []string, path string) string {
	i := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, path+" = ") })
	if i < 0 {
		return "nothing"
	}
	return lines[i]
}

func (f *Format) record(t *testing.T, dir string) {
	t.Helper()
	b := f.Write()
	v, err := f.Read(b)
	if err != nil {
		t.Fatalf("%s: %v", f.Name, err)
	}
	lines := Dump(v)
	for _, l := range lines {
		if path, value, _ := strings.Cut(l, " = "); slices.Contains(unset, value) && f.Other[path] == "" {
			t.Errorf("%s: %s is not set", f.Name, path)
		}
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, f.Name+".bin"), b, 0o644),
		os.WriteFile(filepath.Join(dir, f.Name+".txt"), []byte(strings.Join(lines, "\n")+"\n"), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// testdataDir finds internal/snapshot/formats/testdata from any package's directory.
func testdataDir(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "internal", "snapshot", "formats", "testdata")
		} else if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			t.Fatalf("no module: %v", err)
		}
	}
}
