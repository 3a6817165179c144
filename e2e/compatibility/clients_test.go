//go:build linux

package compatibility

import (
	"encoding/json"
	"errors"
	"io/fs"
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
	besideEach(t, since110, keepTalking)
}

func keepTalking(t *testing.T, old string) {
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

// So does the npm package of each release, and a program that was written for one goes on with this
// tree's package in its place.
func TestReleasesNpmClient(t *testing.T) {
	t.Parallel()
	for _, r := range chosen(harness.Releases) {
		for name, ours := range map[string]bool{"its package": false, "our package": true} {
			t.Run(r.Commit+" with "+name, func(t *testing.T) {
				t.Parallel()
				harness.KeepsConnected(t, filepath.Join(r.Scripts(t, ours), "e2e/node/client.js"))
			})
		}
	}
}

// The program in the README of the first release's npm package runs as it stands there.
func TestReleasesNpmReadme(t *testing.T) {
	t.Parallel()
	f, folder := harness.PublicFleet(t), filepath.Join(harness.Releases[0].Scripts(t, true), "client/js")
	_, program, _ := strings.Cut(string(harness.ReadFile(t, filepath.Join(folder, "README.md"))), "```js\n")
	program, _, _ = strings.Cut(program, "```")
	program = strings.ReplaceAll(program, "wss://gateway.example.com/echo", f.URI())
	if err := os.WriteFile(filepath.Join(folder, "program.js"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	p := harness.Start(t, folder, "readme", nil, "node", "program.js")
	p.WaitFor("\nhello\n", 0, harness.Patience)
	if said := p.Text(0); !strings.HasPrefix(said, "connecting \nopen ws://") {
		t.Errorf("it says:\n%s", said)
	}
}

// This tree's npm package passes the tests that each release had for its own. Some list all that the client adds to a URL:
// they are told of .kpos, .kresume and .kh=progress.
func TestReleasesNpmTests(t *testing.T) {
	t.Parallel()
	adds := strings.NewReplacer(`|kback)=\w+`, `|kback|kpos)=\w*`, `\.kmove=i{16}$/`, `\.kmove=i{16}&\.kpos=$/`,
		`(kh|`, `(kh|kresume|`, `\.kh=i{16}&`, `\.kh=i{16}&\.kresume=i{16}&`)
	for _, r := range chosen(harness.Releases) {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(harness.Installed(t, "node", "nodejs"), "--test", "test/kzfast.test.js")
			cmd.Dir = filepath.Join(r.Scripts(t, true), "client/js")
			for _, name := range []string{"test/server.js", "test/kzfast.test.js"} {
				file := filepath.Join(cmd.Dir, name)
				text := string(harness.ReadFile(t, file))
				if !strings.Contains(text, "kresume") { // else it knows both
					text = adds.Replace(text)
				}
				text = strings.ReplaceAll(text, `\.kh=i{16}&\.kresume`, `\.kh=i{16}&\.kh=progress&\.kresume`)
				text = strings.ReplaceAll(text, `[1013, 'login=1']`, `[1013, 'gwha-a=m1; login=1']`) // only 1.7.0 drops that cookie
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// A page or a program that was written for the npm package of any release finds all it uses in this
// tree's.
func TestReleasesNpmPackage(t *testing.T) {
	t.Parallel()
	node := harness.Installed(t, "node", "nodejs")
	offers := func(file string) []string {
		return strings.Split(harness.Output(t, exec.Command(node, "node/surface.js", harness.Absolute(t, file))), "\n")
	}
	for _, file := range []string{"kzfast.js", "dist/kzfast.cjs"} {
		is := offers(filepath.Join("../client/js", file))
		for _, r := range chosen(harness.Releases) {
			was := filepath.Join(r.Source(t), "client/js", file)
			if _, err := os.Stat(was); errors.Is(err, fs.ErrNotExist) && r == harness.Releases[0] {
				continue // it had no such file
			}
			for _, name := range offers(was) {
				if !slices.Contains(is, name) {
					t.Errorf("%s has no more %s, which %s had", file, name, r.Commit)
				}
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

// What was written in TypeScript for any release compiles.
func TestReleasesNpmTypes(t *testing.T) {
	t.Parallel()
	compiler := "../client/js/node_modules/.bin/tsc"
	if _, err := os.Stat(compiler); err != nil {
		t.Skip("the packages of client/js are not installed: make deps")
	}
	for _, r := range chosen(harness.Releases) {
		dir := harness.TestFolder(t)
		was := harness.ReadFile(t, filepath.Join(r.Source(t), "client/js/kzfast.d.ts"))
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
			t.Errorf("%s: %v\n%s\n%s", r.Commit, err, out, program)
		}
	}
}
