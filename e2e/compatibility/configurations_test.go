//go:build linux

package compatibility

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Whatever configuration of a release passes its check passes that of this tree.
func TestReleasesConfigurations(t *testing.T) {
	t.Parallel()
	passes := make(map[string]bool) // by path and content: most files are the same in every release
	for _, r := range chosen(harness.Releases) {
		passed := 0
		err := filepath.WalkDir(r.Source(t), func(file string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(file) != ".xml" || strings.HasPrefix(filepath.Base(file), "bad-") {
				return err
			}
			key := strings.TrimPrefix(file, r.Source(t)) + string(harness.ReadFile(t, file))
			if passes[key] {
				passed++
				return nil
			}
			out, err := exec.Command(harness.Kzfast(t), "check", file).CombinedOutput()
			if passes[key] = err == nil; err == nil {
				passed++
			} else if exec.Command(r.Program(t), "check", file).Run() == nil {
				t.Errorf("%v\n%s", err, out)
			}
			return nil
		})
		if err != nil || passed < 25 {
			t.Errorf("only %d configurations of %s pass; %v", passed, r.Commit, err)
		}
	}
}

// redefined are settings whose default is another one on purpose, with the reason why that breaks nothing.
var redefined = map[string]string{
	"Balancer.Policy":   "auto is random for clients that are redirected; others are served where they arrive",
	"Balancer.Affinity": "auto is a cookie, except where that costs a tunnel",

	"ConnectOptions.KeepaliveTimeout": "4 s: back ends ended idle connections first, and requests that met that failed",
	"ConnectOptions.KeepaliveByFiles": "the open-file limit bounds the idle connections of all services together; a fixed share made a busy one run out of ports",
	"Gateway.ServerHeader":            "kzfast where the file declares our namespace: no client looks at it",

	"Broadcast.MaximumPendingBytes": "16 MB, with which no subscriber is cut off earlier than by any release",
	"TrustStore.Detected":           "package certs finds the type of a store",
}

// retyped translates the golden files of releases for settings whose Go type has changed.
var retyped = strings.NewReplacer("AcceptOptions.Compression = true", "AcceptOptions.Compression = enabled")

// renamed translates the test data of releases in which the keystore and the users had another directory and password.
var renamed = strings.NewReplacer("vendor/", "legacy/", "Password = ab987c", "Password = warehouse")

// A configuration means what it meant: what it leaves out has the same default.
func TestReleasesDefaults(t *testing.T) {
	t.Parallel()
	setting := regexp.MustCompile(`^[\w\[\].]*?(\w+\.\w+) = `)
	used := make(map[string]bool)
	for _, r := range harness.Releases {
		files, err := filepath.Glob(filepath.Join(r.Source(t), "conf/testdata/*.golden"))
		if err != nil {
			t.Fatal(err)
		}
		same := 0
		for _, file := range files {
			now := "../conf/testdata/" + filepath.Base(file)
			xml := func(golden string) string {
				return renamed.Replace(string(harness.ReadFile(t, strings.TrimSuffix(golden, "golden")+"xml")))
			}
			if found, _ := filepath.Glob(now); found == nil || xml(file) != xml(now) {
				continue // another configuration
			}
			same++
			is := strings.Split(string(harness.ReadFile(t, now)), "\n")
			for line := range strings.Lines(string(harness.ReadFile(t, file))) {
				line = renamed.Replace(retyped.Replace(strings.TrimSpace(line)))
				m := setting.FindStringSubmatch(line)
				if m == nil || slices.Contains(is, line) {
					continue
				}
				if redefined[m[1]] == "" {
					t.Errorf("%s of %s: %s is no more so", filepath.Base(file), r.Commit, line)
				}
				used[m[1]] = true
			}
		}
		if same < 50 {
			t.Errorf("only %d configurations of %s are still what they were", same, r.Commit)
		}
	}
	for name := range redefined {
		if !used[name] {
			t.Errorf("%s is what it was: take it out of the list", name)
		}
	}
}
