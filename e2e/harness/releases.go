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

// A Release is a released kzfast, as its users have it.
type Release struct {
	Commit    string
	Toolchain string // that built it. A later Go would give it behavior that its users do not have.
	unpack    func() (string, error)
	build     func() (string, error)
}

// Latest is the release that a cluster is upgraded from, and goes back to: 1.9.0. Whoever makes a release names its
// commit and toolchain here.
var Latest = newRelease("94e7eb0fa", "go1.27.5")

func newRelease(commit, toolchain string) *Release {
	r := &Release{Commit: commit, Toolchain: toolchain}
	r.unpack = sync.OnceValues(r.unpackOnce)
	r.build = sync.OnceValues(r.buildOnce)
	return r
}

// BuildRelease builds [Latest] unless it is in bin. It must run inside [Main]. A missing commit, toolchain or module is an
// error only with [Install]; otherwise the tests that need the release are skipped.
func BuildRelease() error {
	if _, err := Latest.build(); *Install || !errors.As(err, new(lack)) {
		return err
	}
	return nil
}

// BuildReleaseAndTree is [BuildRelease], and also builds the program that [Kzfast] returns.
func BuildReleaseAndTree() error {
	_, err := defaultBuild.program()
	return errors.Join(err, BuildRelease())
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
		cached := filepath.Join(cache, "kzfast-tests", r.Toolchain+"-"+runtime.GOARCH, r.Commit, "kzfast")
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
	build.Env = append(build.Env, "GOTOOLCHAIN="+r.Toolchain) // Go downloads it unless it is the local one
	if !*Install {
		build.Env = append(build.Env, "GOPROXY=off")
	}
	if out, err := build.CombinedOutput(); bytes.Contains(out, []byte("GOPROXY=off")) || bytes.Contains(out, []byte("toolchain not available")) {
		return lack{fmt.Errorf("%s or the Go modules of the release %s are not on this machine: make deps", r.Toolchain, r.Commit)}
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
