//go:build linux

package compatibility

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Package client of the release, which is in its 'kzfast client', goes on talking while members of
// this tree are drained and killed.
func TestReleasesGoClient(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	f := harness.PublicFleet(t)
	var clients []*harness.Process
	for name, inBand := range map[string]string{"directive": "--in-band=true", "302": "--in-band=false"} {
		clients = append(clients, harness.Start(t, f.Dir, name, nil,
			old, "client", f.URI(), inBand, "--count", "1000000", "--rate", "20", "--json", "--timeout", harness.Patience.String()))
	}
	hear := func(after string) {
		t.Helper()
		for _, c := range clients {
			at := c.Mark()
			harness.Eventually(t, harness.Patience, func() bool { return strings.Count(c.Text(at), `"event":"message"`) > 3 }, "%s is silent after %s", c.Name, after)
		}
	}
	hear("the start")
	for _, m := range f.Members {
		m.Command("drain", "--wait")
		hear("the drain of " + m.Name)
		m.Command("undrain")
		f.Formed(f.Members...)
	}
	for _, c := range clients {
		for line := range strings.Lines(c.Text(0)) {
			if strings.Contains(line, `"event":"waiting"`) {
				t.Errorf("%s was without a connection: %s", c.Name, line)
			}
		}
	}
	for _, m := range f.Members {
		m.Kill()
		hear("the end of " + m.Name)
		m.Start()
		f.Formed(f.Members...)
	}
	for _, c := range clients {
		c.Signal(syscall.SIGINT)
		c.Exit(harness.Patience)
		var end struct{ Sent, Back, Wrong int }
		if err := json.Unmarshal([]byte(c.Tail(1)), &end); err != nil || end.Back == 0 || end.Wrong > 0 {
			t.Errorf("%s: %+v, %v\n%s", c.Name, end, err, c.Tail(3))
		}
	}
}

// So does the npm package of the release, and a program that was written for it goes on with this
// tree's package in its place.
func TestReleasesNpmClient(t *testing.T) {
	t.Parallel()
	for name, ours := range map[string]bool{"its package": false, "our package": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			harness.KeepsConnected(t, filepath.Join(harness.Latest.Scripts(t, ours), "e2e/node/client.js"))
		})
	}
}

// This tree's npm package passes the tests that the latest release had for its own.
func TestReleasesNpmTests(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(harness.Installed(t, "node", "nodejs"), "--test", "test/kzfast.test.js")
	cmd.Dir = filepath.Join(harness.Latest.Scripts(t, true), "client/js")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// A page or a program that was written for the npm package of the latest release finds all it uses in this
// tree's.
func TestReleasesNpmPackage(t *testing.T) {
	t.Parallel()
	node := harness.Installed(t, "node", "nodejs")
	offers := func(file string) []string {
		return strings.Split(harness.Output(t, exec.Command(node, "node/surface.js", harness.Absolute(t, file))), "\n")
	}
	for _, file := range []string{"kzfast.js", "dist/kzfast.cjs"} {
		is := offers(filepath.Join("../client/js", file))
		was := filepath.Join(harness.Latest.Source(t), "client/js", file)
		for _, name := range offers(was) {
			if !slices.Contains(is, name) {
				t.Errorf("%s has no more %s, which %s had", file, name, harness.Latest.Commit)
			}
		}
	}
	entries := func(folder string) map[string]any {
		all := make(map[string]any)
		if err := json.Unmarshal(harness.ReadFile(t, filepath.Join(folder, "package.json")), &all); err != nil {
			t.Fatal(err)
		}
		return all
	}
	was, is := entries(filepath.Join(harness.Latest.Source(t), "client/js")), entries("../client/js")
	for _, entry := range []string{"name", "type", "main", "module", "types", "unpkg", "jsdelivr", "exports"} {
		if was[entry] == nil || !reflect.DeepEqual(was[entry], is[entry]) {
			t.Errorf("%s was %v and is %v", entry, was[entry], is[entry])
		}
	}
}

// What was written in TypeScript for the latest release compiles.
func TestReleasesNpmTypes(t *testing.T) {
	t.Parallel()
	compiler := "../client/js/node_modules/.bin/tsc"
	if _, err := os.Stat(compiler); err != nil {
		t.Skip("the packages of client/js are not installed: make deps")
	}
	dir := harness.TestFolder(t)
	was := harness.ReadFile(t, filepath.Join(harness.Latest.Source(t), "client/js/kzfast.d.ts"))
	program := `import * as was from './was.js';
import * as is from './is.js';
export const all: typeof was = is;
type Has<Is, Was> = [keyof Was] extends [keyof Is] ? true : never;
`
	for _, m := range regexp.MustCompile(`(?m)^export interface (\w+)`).FindAllSubmatch(was, -1) {
		program += strings.ReplaceAll("export const has_X: Has<is.X, was.X> = true;\n", "X", string(m[1]))
	}
	for name, text := range map[string][]byte{"was.d.ts": was, "is.d.ts": harness.ReadFile(t, "../client/js/kzfast.d.ts"), "program.ts": []byte(program)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command(compiler, "--strict", "--noEmit", "--target", "es2022", "--lib", "es2022,dom", "--types", "", "--module", "esnext",
		"--moduleResolution", "bundler", filepath.Join(dir, "program.ts")).CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s\n%s", harness.Latest.Commit, err, out, program)
	}
}
