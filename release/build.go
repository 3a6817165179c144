package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A platform is what a program is built for, in Go's words.
type platform struct{ system, processor string }

var platforms = []platform{
	{"linux", "amd64"},
	{"linux", "arm64"},
	{"darwin", "amd64"},
	{"darwin", "arm64"},
	{"freebsd", "amd64"},
	{"windows", "amd64"}, // the commands that need no event loop
}

func (p platform) String() string { return p.system + "-" + p.processor }

// choose leaves only the platforms of a list: systems, or one of a system as linux/amd64 or linux-amd64.
func choose(list string) error {
	var chosen []platform
	var names []string
	for _, p := range platforms {
		names = append(names, p.system+"/"+p.processor)
	}
	for _, name := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' }) {
		known := false
		for _, p := range platforms {
			if name == p.system || name == p.system+"/"+p.processor || name == p.String() {
				known = true
				if !slices.Contains(chosen, p) {
					chosen = append(chosen, p)
				}
			}
		}
		if !known {
			return fmt.Errorf("there are no programs for %q; SYSTEMS may have %s, or a system alone", name, strings.Join(names, ", "))
		}
	}
	if len(chosen) > 0 {
		platforms = chosen
	}
	return nil
}

// program is the name of the program there.
func (p platform) program() string {
	if p.system == "windows" {
		return "kzfast.exe"
	}
	return "kzfast"
}

// A release is made of one commit, which says its version.
type release struct {
	source, out, work string // folders

	version string
	commit  string
	time    time.Time // of the commit; all files bear it
}

// folder is where the files of a platform are put together.
func (r *release) folder(p platform) string { return filepath.Join(r.work, p.String()) }

// identify asks git which commit this is.
func (r *release) identify() error {
	commit, err := r.git("describe", "--always", "--dirty", "--abbrev=12", "--exclude=*")
	if err != nil {
		return err
	}
	seconds, err := r.git("log", "-1", "--format=%ct")
	if err != nil {
		return err
	}
	n, err := strconv.ParseInt(seconds, 10, 64)
	r.commit, r.time = commit, time.Unix(n, 0).UTC()
	return err
}

func (r *release) git(args ...string) (string, error) {
	out, err := exec.Command("git", append([]string{"-C", r.source}, args...)...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w; a release is made of a commit", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

// build compiles the program for a platform. Nothing of this machine gets into it.
func (r *release) build(p platform) error {
	const source = " -X github.com/kzfast/kzfast/internal/util/build."
	set := "-s -w -buildid=" + source + "commit=" + r.commit + source + "date=" + r.time.Format(time.RFC3339)
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags", set, "-o", filepath.Join(r.folder(p), p.program()), "./cmd/kzfast")
	cmd.Dir = r.source
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=", "GOGC=400", "GOOS="+p.system, "GOARCH="+p.processor, "GOAMD64=v1", "GOARM64=v8.0")
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%v: %w", p, err)
	}
	return nil
}

// describe has a program that runs on this machine say its version and write its manual pages, the schema and the
// completions for shells. The release itself may be for other machines.
func (r *release) describe() error {
	here := platform{runtime.GOOS, runtime.GOARCH}
	if !slices.Contains(platforms, here) {
		if err := r.build(here); err != nil {
			return err
		}
	}
	program := filepath.Join(r.folder(here), here.program())
	said, err := r.ask(program, "version")
	if err != nil {
		return err
	}
	if want := fmt.Sprintf("kzfast %s %s ", r.version, r.commit); !strings.HasPrefix(string(said), want) {
		return fmt.Errorf("%s says %q, not %q", program, said, want)
	}
	if _, err := r.ask(program, "man", filepath.Join(r.work, "man")); err != nil {
		return err
	}
	if _, err := r.ask(program, "types", "--schema-dir", filepath.Join(r.work, "schema")); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(r.work, "completions"), 0o755); err != nil {
		return err
	}
	for shell, file := range map[string]string{"bash": "kzfast", "zsh": "_kzfast", "fish": "kzfast.fish"} {
		text, err := r.ask(program, "completion", shell)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(r.work, "completions", file), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (r *release) ask(program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("SOURCE_DATE_EPOCH=%d", r.time.Unix()))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("kzfast %s: %w", args[0], err)
	}
	return out, nil
}
