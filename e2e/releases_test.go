//go:build linux

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// A release is an earlier kzfast, as its users have it. The tests of releases_*_test.go run it beside
// this tree: what worked with it works with this one.
type release struct {
	commit string
	unpack func() (string, error)
	build  func() (string, error)
}

var (
	// latest is the release that a cluster is upgraded from, and goes back to. Whoever makes a
	// release names its commit here.
	latest = newRelease("aa9c6938") // 1.1.0
	// release100 is 1.0.0, which has no tunnels, no handover and no drain of back ends.
	release100 = newRelease("4add6fd7")
	// releases are all: programs that were written for any of them go on.
	releases = []*release{newRelease("f95c439"), newRelease("eb2d651"), release100, latest}
	// operated are those that have more than a gateway and its client: an API, metrics, and commands
	// that write configurations.
	operated = releases[1:]
)

func newRelease(commit string) *release {
	r := &release{commit: commit}
	r.unpack = sync.OnceValues(r.unpackOnce)
	r.build = sync.OnceValues(r.buildOnce)
	return r
}

// besideEach runs a test with the program of each numbered release.
func besideEach(t *testing.T, test func(t *testing.T, old string)) {
	t.Helper()
	for _, r := range []*release{release100, latest} {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			test(t, r.program(t))
		})
	}
}

// program answers the path of its program, which is built once and kept in bin.
func (r *release) program(t *testing.T) string {
	t.Helper()
	return had(t)(r.build())
}

// source answers the folder with its files. It belongs to this run, which may write there.
func (r *release) source(t *testing.T) string {
	t.Helper()
	return had(t)(r.unpack())
}

// A lack is why this machine cannot have a release, and what to do.
type lack struct{ error }

// had skips the test for a lack.
func had(t *testing.T) func(path string, err error) string {
	return func(path string, err error) string {
		t.Helper()
		var l lack
		if errors.As(err, &l) {
			t.Skip(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
}

// unpackOnce takes the files out of git. They are not kept in bin: some tests read all code below the root.
func (r *release) unpackOnce() (string, error) {
	dir := filepath.Join(scratch, "release-"+r.commit)
	if out, err := exec.Command("git", "cat-file", "-e", r.commit+"^{commit}").CombinedOutput(); err != nil {
		return "", lack{fmt.Errorf("git does not have the release %s (%s): clone the repository with its whole history, or git fetch --unshallow",
			r.commit, bytes.TrimSpace(out))}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	archive := dir + ".tar"
	defer os.Remove(archive)
	for _, argv := range [][]string{
		{"git", "-C", "..", "archive", "--output", archive, r.commit},
		{"tar", "-xf", archive, "-C", dir},
	} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w: %s", argv[0], err, out)
		}
	}
	return dir, nil
}

func (r *release) buildOnce() (string, error) {
	path, err := filepath.Abs("../bin/releases/" + r.commit + "/kzfast")
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	source, err := r.unpack()
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	fresh := fmt.Sprintf("%s.%d", path, os.Getpid()) // another run may build it too
	defer os.Remove(fresh)
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags", "-s -w -X main.commit="+r.commit, "-o", fresh, "./cmd/kzfast")
	build.Dir, build.Env = source, append(os.Environ(), "CGO_ENABLED=0")
	if !*install {
		build.Env = append(build.Env, "GOPROXY=off")
	}
	if out, err := build.CombinedOutput(); strings.Contains(string(out), "GOPROXY=off") {
		return "", lack{fmt.Errorf("the Go modules of the release %s are not on this machine: make deps", r.commit)}
	} else if err != nil {
		return "", fmt.Errorf("build of %s: %w\n%s", r.commit, err, out)
	}
	return path, os.Rename(fresh, path)
}
