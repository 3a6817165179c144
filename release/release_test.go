package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/util/build"
)

var dist = flag.String("dist", "../dist", "`folder` with the release to test, which make release makes")

// here is the platform of this machine.
var here = platform{runtime.GOOS, runtime.GOARCH}

// artefact is the path of a file of the release, by a pattern for its name.
func artefact(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(*dist, pattern))
	if err != nil {
		t.Fatal(err)
	}
	if len(found) == 0 {
		if _, err := os.Stat(*dist); err != nil {
			t.Skip("there is no release: make release")
		}
		t.Fatalf("the release has no %s", pattern)
	}
	path, err := filepath.Abs(found[0])
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// unpacked is the folder in the archive for this machine.
func unpacked(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	run(t, "tar", "-xzf", artefact(t, "kzfast-*-"+here.String()+".tar.gz"), "-C", dir)
	found, err := filepath.Glob(dir + "/kzfast-*")
	if err != nil || len(found) != 1 {
		t.Fatalf("the archive has %v; want one folder; %v", found, err)
	}
	return found[0]
}

func TestChoose(t *testing.T) {
	all := platforms
	defer func() { platforms = all }()
	for list, want := range map[string]string{
		"":                          fmt.Sprint(all),
		"linux":                     "[linux-amd64 linux-arm64]",
		"linux/amd64":               "[linux-amd64]",
		"darwin-arm64, linux/arm64": "[darwin-arm64 linux-arm64]",
		"windows,windows/amd64":     "[windows-amd64]",
		"plan9":                     `there are no programs for "plan9"; SYSTEMS may have linux/amd64, `,
		"linux,linux/386":           `there are no programs for "linux/386"; `,
	} {
		platforms = all
		got := fmt.Sprint(choose(list))
		if got == "<nil>" {
			got = fmt.Sprint(platforms)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", list, got, want)
		}
	}
}

// Each file of the release, the program and the bill of materials name the release of the source. The image
// does in TestImage.
func TestVersion(t *testing.T) {
	version := build.This().Release
	bom, err := os.ReadFile(artefact(t, "kzfast-*.cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(bom), "pkg:golang/github.com/kzfast/kzfast@"+version+`"`) {
		t.Errorf("the bill of materials is not one of release %s", version)
	}
	if said := run(t, unpacked(t)+"/kzfast", "version"); !strings.HasPrefix(said, "kzfast "+version+" ") {
		t.Errorf("kzfast version prints %q, want release %s", said, version)
	}
	files, err := os.ReadDir(*dist)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f.Name() != "SHA256SUMS" && !regexp.MustCompile(`^kzfast[-_]`+regexp.QuoteMeta(version)+`[-.]`).MatchString(f.Name()) {
			t.Errorf("%s does not name release %s", f.Name(), version)
		}
	}
}

func TestExpect(t *testing.T) {
	r := &release{version: "1.0.0"}
	for version, want := range map[string]string{"": "<nil>", "1.0.0": "<nil>", "v1.0.0": "<nil>", "1.1.0": "this source is release 1.0.0, not 1.1.0; "} {
		if got := fmt.Sprint(r.expect(version)); !strings.HasPrefix(got, want) {
			t.Errorf("VERSION=%s: got %s, want %s", version, got, want)
		}
	}
}

func TestChecksums(t *testing.T) {
	file := artefact(t, "SHA256SUMS")
	cmd := exec.Command("sha256sum", "--check", "--strict", "--quiet", file)
	cmd.Dir = filepath.Dir(file)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	list, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	files, err := os.ReadDir(filepath.Dir(file))
	if err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(string(list), "\n"); lines != len(files)-1 {
		t.Errorf("it has %d lines for %d files", lines, len(files)-1)
	}
}

// TestReproducible makes the release once more, in a clone in another folder.
func TestReproducible(t *testing.T) {
	first := artefact(t, "SHA256SUMS")
	if run(t, "git", "status", "--porcelain") != "" {
		t.Skip("a clone would not have what is not committed: commit it")
	}
	dir := t.TempDir()
	run(t, "git", "clone", "--quiet", "..", dir+"/another/folder")
	var systems []string
	for _, p := range platforms {
		if found, _ := filepath.Glob(filepath.Join(*dist, "kzfast-*-"+p.String()+".*")); len(found) > 0 {
			systems = append(systems, p.String())
		}
	}
	run(t, "go", "-C", dir+"/another/folder/release", "run", ".", "-out", dir+"/dist", "-systems", strings.Join(systems, ","))
	if out, err := exec.Command("diff", first, dir+"/dist/SHA256SUMS").CombinedOutput(); err != nil {
		t.Errorf("not the same bytes: %v\n%s", err, out)
	}
}
