//go:build linux

package e2e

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
)

// Package client of the release, which is in its 'kzfast client', goes on talking while members of
// this tree are drained and killed.
func TestReleasesGoClient(t *testing.T) {
	t.Parallel()
	f := publicFleet(t)
	var clients []*process
	for name, inBand := range map[string]string{"directive": "--in-band=true", "302": "--in-band=false"} {
		clients = append(clients, start(t, f.dir, name, nil,
			latest.program(t), "client", f.uri(), inBand, "--count", "1000000", "--rate", "20", "--json", "--timeout", patience.String()))
	}
	hear := func(after string) {
		t.Helper()
		for _, c := range clients {
			at := c.mark()
			eventually(t, patience, func() bool { return strings.Count(c.text(at), `"event":"message"`) > 3 }, "%s is silent after %s", c.name, after)
		}
	}
	hear("the start")
	for _, m := range f.members {
		m.command("drain", "--wait")
		hear("the drain of " + m.name)
		m.command("undrain")
		f.formed(f.members...)
	}
	for _, c := range clients {
		for line := range strings.Lines(c.text(0)) {
			if strings.Contains(line, `"event":"waiting"`) {
				t.Errorf("%s was without a connection: %s", c.name, line)
			}
		}
	}
	for _, m := range f.members {
		m.kill()
		hear("the end of " + m.name)
		m.start()
		f.formed(f.members...)
	}
	for _, c := range clients {
		c.signal(syscall.SIGINT)
		c.exit(patience)
		var end struct{ Sent, Back, Wrong int }
		if err := json.Unmarshal([]byte(c.tail(1)), &end); err != nil || end.Back == 0 || end.Wrong > 0 {
			t.Errorf("%s: %+v, %v\n%s", c.name, end, err, c.tail(3))
		}
	}
}

// So does the npm package of each release, and a program that was written for one goes on with this
// tree's package in its place.
func TestReleasesNpmClient(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		for name, ours := range map[string]bool{"its package": false, "our package": true} {
			t.Run(r.commit+" with "+name, func(t *testing.T) {
				t.Parallel()
				keepsConnected(t, filepath.Join(r.scripts(t, ours), "e2e/node/client.js"))
			})
		}
	}
}

// The program in the README of the first release's npm package runs as it stands there.
func TestReleasesNpmReadme(t *testing.T) {
	t.Parallel()
	f, folder := publicFleet(t), filepath.Join(releases[0].scripts(t, true), "client/js")
	_, program, _ := strings.Cut(string(readFile(t, filepath.Join(folder, "README.md"))), "```js\n")
	program, _, _ = strings.Cut(program, "```")
	program = strings.ReplaceAll(program, "wss://gateway.example.com/echo", f.uri())
	for name, text := range map[string]string{
		"program.js": program,
		"node20.js":  "import WebSocket from 'ws';\nglobalThis.WebSocket ??= WebSocket;\n",
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := start(t, folder, "readme", nil, "node", "--import", "./node20.js", "program.js")
	p.waitFor("\nhello\n", 0, patience)
	if said := p.text(0); !strings.HasPrefix(said, "connecting \nopen ws://") {
		t.Errorf("it says:\n%s", said)
	}
}

// This tree's npm package passes the tests that each release had for its own. Some list all that the client adds to a URL:
// they are told of .kpos.
func TestReleasesNpmTests(t *testing.T) {
	t.Parallel()
	adds := strings.NewReplacer(`|kback)=\w+`, `|kback|kpos)=\w*`, `\.kmove=i{16}$/`, `\.kmove=i{16}&\.kpos=$/`)
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(installed(t, "node", "nodejs"), "--test", "test/kzfast.test.js")
			cmd.Dir = filepath.Join(r.scripts(t, true), "client/js")
			for _, name := range []string{"test/server.js", "test/kzfast.test.js"} {
				file := filepath.Join(cmd.Dir, name)
				if err := os.WriteFile(file, []byte(adds.Replace(string(readFile(t, file)))), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// scripts answers a folder with the release's npm package, its tests and the Node programs that use it.
// With ours, this tree's kzfast.js is in the place of its own.
func (r *release) scripts(t *testing.T, ours bool) string {
	t.Helper()
	need(t, nodeModules)
	source, dir := r.source(t), testFolder(t)
	var errs []error
	for _, folder := range []string{"client/js", "e2e/node"} {
		errs = append(errs, os.CopyFS(filepath.Join(dir, folder), os.DirFS(filepath.Join(source, folder))))
	}
	errs = append(errs, os.Symlink(absolute(t, "node/node_modules"), filepath.Join(dir, "node_modules")))
	if ours {
		errs = append(errs, os.WriteFile(filepath.Join(dir, "client/js/kzfast.js"), readFile(t, "../client/js/kzfast.js"), 0o600))
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return dir
}

// A page or a program that was written for the npm package of any release finds all it uses in this
// tree's.
func TestReleasesNpmPackage(t *testing.T) {
	t.Parallel()
	node := installed(t, "node", "nodejs")
	offers := func(file string) []string {
		return strings.Split(output(t, exec.Command(node, "node/surface.js", absolute(t, file))), "\n")
	}
	for _, file := range []string{"kzfast.js", "dist/kzfast.cjs"} {
		is := offers(filepath.Join("../client/js", file))
		for _, r := range releases {
			was := filepath.Join(r.source(t), "client/js", file)
			if _, err := os.Stat(was); errors.Is(err, fs.ErrNotExist) && r == releases[0] {
				continue // it had no such file
			}
			for _, name := range offers(was) {
				if !slices.Contains(is, name) {
					t.Errorf("%s has no more %s, which %s had", file, name, r.commit)
				}
			}
		}
	}
	entries := func(folder string) map[string]any {
		all := make(map[string]any)
		if err := json.Unmarshal(readFile(t, filepath.Join(folder, "package.json")), &all); err != nil {
			t.Fatal(err)
		}
		return all
	}
	was, is := entries(filepath.Join(latest.source(t), "client/js")), entries("../client/js")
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
	for _, r := range releases {
		dir := testFolder(t)
		was := readFile(t, filepath.Join(r.source(t), "client/js/kzfast.d.ts"))
		program := `import * as was from './was.js';
import * as is from './is.js';
export const all: typeof was = is;
type Has<Is, Was> = [keyof Was] extends [keyof Is] ? true : never;
`
		for _, m := range regexp.MustCompile(`(?m)^export interface (\w+)`).FindAllSubmatch(was, -1) {
			program += strings.ReplaceAll("export const has_X: Has<is.X, was.X> = true;\n", "X", string(m[1]))
		}
		for name, text := range map[string][]byte{"was.d.ts": was, "is.d.ts": readFile(t, "../client/js/kzfast.d.ts"), "program.ts": []byte(program)} {
			if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if out, err := exec.Command(compiler, "--strict", "--noEmit", "--target", "es2022", "--lib", "es2022,dom", "--types", "", "--module", "esnext",
			"--moduleResolution", "bundler", filepath.Join(dir, "program.ts")).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s\n%s", r.commit, err, out, program)
		}
	}
}
