// Command release makes what users of kzfast install: archives with static programs, packages for
// Debian and Red Hat, a container image, a bill of materials and checksums.
//
//	make release                  into dist/
//	make release VERSION=1.9.0    the same, if the source is that release
//
// A commit gives the same bytes wherever it is built.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/kzfast/kzfast/internal/util/build"
)

func main() {
	out := flag.String("out", "../dist", "`folder` for the files; what it has is removed")
	version := flag.String("version", "", "the `release` that you expect, such as 1.9.0; the source says which it is")
	systems := flag.String("systems", "", "build for `these` only, such as linux or linux/amd64,darwin/arm64")
	flag.Parse()
	r := &release{source: "..", out: *out, version: build.This().Release}
	err := errors.Join(r.expect(*version), choose(*systems))
	if err == nil {
		err = r.make()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// expect fails if the source is not the release that its user has in mind.
func (r *release) expect(version string) error {
	if version = strings.TrimPrefix(version, "v"); version != "" && version != r.version {
		return fmt.Errorf("this source is release %s, not %s; docs/dev/recipes.md says how it is raised", r.version, version)
	}
	return nil
}

// make makes everything. Archives, packages and the image take their files from the same folders.
func (r *release) make() error {
	if err := r.identify(); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "kzfast-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r.work = work
	if err := os.RemoveAll(r.out); err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	for _, p := range platforms {
		fmt.Println("building for", p)
		if err := r.build(p); err != nil {
			return err
		}
	}
	if err := r.describe(); err != nil {
		return err
	}
	if err := r.materials(); err != nil {
		return err
	}
	for _, p := range platforms {
		if err := r.archive(p); err != nil {
			return err
		}
		if p.system == "linux" {
			if err := r.packages(p); err != nil {
				return err
			}
		}
	}
	if err := r.image(); err != nil {
		return err
	}
	return r.checksums()
}

// file is the path of a file of the release.
func (r *release) file(format string, args ...any) string {
	return filepath.Join(r.out, fmt.Sprintf(format, args...))
}
