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

// unprotected are the release's samples with a protection that it does not apply. This tree refuses them.
var unprotected = []string{"good-KZ-23-forgotten.xml", "good-security.xml"}

// Whatever other configuration of the latest release passes its check passes that of this tree.
func TestReleasesConfigurations(t *testing.T) {
	t.Parallel()
	passed := 0
	err := filepath.WalkDir(harness.Latest.Source(t), func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".xml" || strings.HasPrefix(filepath.Base(file), "bad-") {
			return err
		}
		out, err := exec.Command(harness.Kzfast(t), "check", file).CombinedOutput()
		if err == nil {
			passed++
		} else if exec.Command(harness.Latest.Program(t), "check", file).Run() == nil && !slices.Contains(unprotected, filepath.Base(file)) {
			t.Errorf("%v\n%s", err, out)
		}
		return nil
	})
	if err != nil || passed < 25 {
		t.Errorf("only %d configurations of %s pass; %v", passed, harness.Latest.Commit, err)
	}
}

// redefined are settings whose default is another one on purpose, with the reason.
var redefined = map[string]string{
	"AcceptOptions.Compression":           asWith15,
	"AcceptOptions.MaximumMessageSize":    asWith15,
	"ConnectOptions.KeepaliveConnections": asWith15,
	"Directory.ServeDotfiles":             asWith15,
	"HTTPProxy.EventIDs":                  asWith15,
	"HTTPProxy.UseForwarded":              asWith15,
}

const asWith15 = "a file without a version gets the value of defaults 1.5"

// A configuration means what it meant: what it leaves out has the same default.
func TestReleasesDefaults(t *testing.T) {
	t.Parallel()
	setting := regexp.MustCompile(`^[\w\[\].]*?(\w+\.\w+) = `)
	used := make(map[string]bool)
	files, err := filepath.Glob(filepath.Join(harness.Latest.Source(t), "conf/testdata/*.golden"))
	if err != nil {
		t.Fatal(err)
	}
	same := 0
	for _, file := range files {
		now := "../conf/testdata/" + filepath.Base(file)
		xml := func(golden string) string {
			return string(harness.ReadFile(t, strings.TrimSuffix(golden, "golden")+"xml"))
		}
		if found, _ := filepath.Glob(now); found == nil || xml(file) != xml(now) {
			continue // another configuration
		}
		same++
		is := strings.Split(string(harness.ReadFile(t, now)), "\n")
		for line := range strings.Lines(string(harness.ReadFile(t, file))) {
			line = strings.TrimSpace(line)
			m := setting.FindStringSubmatch(line)
			if m == nil || slices.Contains(is, line) {
				continue
			}
			if redefined[m[1]] == "" {
				t.Errorf("%s of %s: %s is no more so", filepath.Base(file), harness.Latest.Commit, line)
			}
			used[m[1]] = true
		}
	}
	if same < 50 {
		t.Errorf("only %d configurations of %s are still what they were", same, harness.Latest.Commit)
	}
	for name := range redefined {
		if !used[name] {
			t.Errorf("%s is what it was: take it out of the list", name)
		}
	}
}
