//go:build linux

package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// A Release is an earlier kzfast, as its users have it. The tests of package compatibility run it beside
// this tree: what worked with it works with this one.
type Release struct {
	Commit string
	unpack func() (string, error)
	build  func() (string, error)
}

var (
	// Latest is the release that a cluster is upgraded from, and goes back to. Whoever makes a
	// release names its commit here.
	Latest = Release180
	// Release180 is 1.8.0, which keeps its ports open during a shutdown while a TCP stream is busy.
	Release180 = newRelease("ab42cde1")
	// Release170 is 1.7.0, whose rules for ill members hurt some healthy fleets.
	Release170 = newRelease("51652309")
	// Release160 is 1.6.0, whose new rules hurt some healthy setups.
	Release160 = newRelease("5effb593")
	// Release150 is 1.5.0, in which some requests get round an access rule.
	Release150 = newRelease("262d6606")
	// Release140 is 1.4.0, the first with a version of the defaults.
	Release140 = newRelease("9a5b1b86")
	// Release130 is 1.3.0, in which grace, compression and allowed origins break some applications.
	Release130 = newRelease("1bf454f8")
	// Release120 is 1.2.0, which has no resumable sessions, no compression of responses and no splice.
	Release120 = newRelease("acaff8e2")
	// Release110 is 1.1.0, whose upgrade keeps neither requests in flight nor TLS 1.2 connections.
	Release110 = newRelease("aa9c6938")
	// Release100 is 1.0.0, which has no tunnels, no handover and no drain of back ends.
	Release100 = newRelease("4add6fd7")
	// Releases are all: programs that were written for any of them go on.
	Releases = []*Release{newRelease("f95c439"), newRelease("eb2d651"), Release100, Release110, Release120, Release130, Release140, Release150, Release160, Release170, Release180}
	// Operated are those that have more than a gateway and its client: an API, metrics, and commands
	// that write configurations.
	Operated = Releases[1:]
)

func newRelease(commit string) *Release {
	r := &Release{Commit: commit}
	r.unpack = sync.OnceValues(r.unpackOnce)
	r.build = sync.OnceValues(r.buildOnce)
	return r
}

// BuildReleases builds every release that is not in bin yet. It must run inside [Main]. A release whose commit or
// modules are missing is an error only with [Install]; otherwise its tests are skipped.
func BuildReleases() error {
	var errs []error
	for _, r := range Releases {
		if _, err := r.build(); *Install || !errors.As(err, new(lack)) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// BuildReleasesAndTree is [BuildReleases], and also builds the program that [Kzfast] returns.
func BuildReleasesAndTree() error {
	_, err := defaultBuild.program()
	return errors.Join(err, BuildReleases())
}

// Program answers the path of its program, which is built once and kept in bin.
func (r *Release) Program(t *testing.T) string {
	t.Helper()
	return had(t)(r.build())
}

// Source answers the folder with its files. It belongs to this run, which may write there.
func (r *Release) Source(t *testing.T) string {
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
func (r *Release) unpackOnce() (string, error) {
	dir := filepath.Join(Scratch, "release-"+r.Commit)
	if out, err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").CombinedOutput(); err != nil {
		return "", lack{fmt.Errorf("git does not have the release %s (%s): clone the repository with its whole history, or git fetch --unshallow",
			r.Commit, bytes.TrimSpace(out))}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	archive := dir + ".tar"
	defer os.Remove(archive)
	for _, argv := range [][]string{
		{"git", "-C", "..", "archive", "--output", archive, r.Commit},
		{"tar", "-xf", archive, "-C", dir},
	} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w: %s", argv[0], err, out)
		}
	}
	return dir, nil
}

// buildOnce copies the program from the cache to bin, where other users can run it too.
func (r *Release) buildOnce() (string, error) {
	path, err := filepath.Abs("../bin/releases/" + r.Commit + "/kzfast")
	if err != nil {
		return "", err
	}
	return path, createOnce(path, func(fresh string) error {
		cache, err := os.UserCacheDir()
		if err != nil {
			return r.compile(fresh)
		}
		cached := filepath.Join(cache, "kzfast-tests", runtime.Version()+"-"+runtime.GOARCH, r.Commit, "kzfast")
		if err := createOnce(cached, r.compile); err != nil {
			return err
		}
		return copyProgram(cached, fresh)
	})
}

// createOnce has create write a file unless it exists. Other processes wait meanwhile, and an interruption leaves no partial file.
func createOnce(path string, create func(fresh string) error) error {
	lock, err := lockBuild(path)
	if err != nil {
		return err
	}
	defer lock.Close()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	fresh := path + ".partial"
	defer os.Remove(fresh)
	if err := create(fresh); err != nil {
		return err
	}
	return os.Rename(fresh, path)
}

func (r *Release) compile(path string) error {
	source, err := r.unpack()
	if err != nil {
		return err
	}
	build := GoBuild("-buildvcs=false", "-ldflags", "-s -w -X main.commit="+r.Commit, "-o", path, "./cmd/kzfast")
	build.Dir = source
	if !*Install {
		build.Env = append(build.Env, "GOPROXY=off")
	}
	if out, err := build.CombinedOutput(); strings.Contains(string(out), "GOPROXY=off") {
		return lack{fmt.Errorf("the Go modules of the release %s are not on this machine: make deps", r.Commit)}
	} else if err != nil {
		return fmt.Errorf("build of %s: %w\n%s", r.Commit, err, out)
	}
	return nil
}

// A Change is what somebody does to a file of this tree for the next release. Before has to stand there once.
// A file that does not exist counts as empty.
type Change struct{ File, Before, After string }

// LaterRelease builds this tree with changes. The files themselves stay as they are.
func LaterRelease(t *testing.T, version string, changes ...Change) string {
	t.Helper()
	dir := TestFolder(t)
	texts := make(map[string]string)
	for _, c := range changes {
		text, known := texts[c.File]
		if !known {
			b, err := os.ReadFile(filepath.Join("..", c.File))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			text = string(b)
		}
		if n := strings.Count(text, c.Before); n != 1 {
			t.Fatalf("%s has %d times what a later release changes, want 1:\n%s", c.File, n, c.Before)
		}
		texts[c.File] = strings.Replace(text, c.Before, c.After, 1)
	}
	replace := make(map[string]string)
	for file, text := range texts {
		path := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		whole, err := filepath.Abs(filepath.Join("..", file))
		if err != nil {
			t.Fatal(err)
		}
		replace[whole] = path
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "kzfast")
	ldflags := "-s -w -X github.com/kzfast/kzfast/internal/util/build.release=" + version
	args := []string{"-buildvcs=false", "-overlay", filepath.Join(dir, "overlay.json"), "-ldflags", ldflags, "./cmd/kzfast"}
	if err := (Build{Name: "kzfast-" + version, Dir: "..", Args: args, Env: []string{"CGO_ENABLED=0"}}).To(program); err != nil {
		t.Fatal(err)
	}
	return program
}

// Scripts answers a folder with the release's npm package, its tests and the Node programs that use it.
// With ours, this tree's kzfast.js is in the place of its own.
func (r *Release) Scripts(t *testing.T, ours bool) string {
	t.Helper()
	Need(t, NodeModules)
	source, dir := r.Source(t), TestFolder(t)
	var errs []error
	for _, folder := range []string{"client/js", "e2e/node"} {
		errs = append(errs, os.CopyFS(filepath.Join(dir, folder), os.DirFS(filepath.Join(source, folder))))
	}
	errs = append(errs, os.Symlink(Absolute(t, "node/node_modules"), filepath.Join(dir, "node_modules")))
	if ours {
		errs = append(errs, os.WriteFile(filepath.Join(dir, "client/js/kzfast.js"), ReadFile(t, "../client/js/kzfast.js"), 0o600))
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return dir
}
