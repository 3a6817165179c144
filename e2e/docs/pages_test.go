//go:build linux

package docs

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
)

// unread are the pages whose code blocks are not run: they tell of another day or another product.
var unread = []string{
	"CHANGELOG.md",
	"docs/dev/spec/",           // what KAAZING Gateway does
	"conf/testdata/",           // the same
	"internal/front/testdata/", // the same
}

// TestPages runs the code blocks of every page as a reader does, from top to bottom, on a machine
// of its own, and follows the links:
//
//	```sh                        commands; one that stays is started with &
//	```text                      right after them: what they print; ... stands for anything
//	```LANGUAGE title="FILE"     is written to that file
//	```xml                       a configuration or a part of one, for kzfast check
//	<!-- run: COMMAND -->        what a reader does without being told, such as waiting
//	<!-- test: TestName -->      before a block: that test reads and runs it; before text: and all that follow
//	<!-- not run: WHY -->        before a block that no test can run
//
//ci:must-run /README.md // a newcomer's first commands
//ci:must-run /docs/install.md
//ci:must-run /docs/quickstart.md
//ci:must-run /conf/examples/README.md
//ci:must-run /docs/recipes/redis.md // it has a program that most machines do not have
func TestPages(t *testing.T) {
	t.Parallel()
	list, err := exec.Command(harness.Installed(t, "git", "git"), "-C", "..", "ls-files", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Skip("git does not know which pages there are, since this folder is no clone: git clone")
	}
	files := strings.Fields(string(list))
	there := map[string]bool{".": true}
	pages := make(map[string]*manual.Document)
	tests := make(map[string]bool)
	for _, file := range files {
		for f := file; !there[f]; f = path.Dir(f) {
			there[f] = true
		}
		isTest := strings.HasSuffix(file, "_test.go")
		if !isTest && path.Ext(file) != ".md" {
			continue
		}
		source, err := os.ReadFile("../" + file)
		if os.IsNotExist(err) {
			delete(there, file)
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if !isTest {
			pages[file] = manual.ReadPage(file, source)
			continue
		}
		for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllSubmatch(source, -1) {
			tests[string(m[1])] = true
		}
	}
	for file, p := range pages {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			p.Follow(there, pages)
			read := !slices.ContainsFunc(unread, func(u string) bool { return strings.HasPrefix(file, u) })
			if read {
				p.Examine(tests)
			}
			if len(p.Faults) > 0 {
				t.Fatal(strings.Join(p.Faults, "\n"))
			}
			switch {
			case slices.Contains(oneAddressPages, file):
				p.Run(t, "", openOneAddressMachine)
			case read:
				p.Run(t, "", openMachine)
			}
		})
	}
}

// A step that misses a program ends at once, also when that is started behind the others and nobody sees
// what the shell says of it.
//
//ci:must-run // what is missing is skipped, and said
func TestStepWithoutProgram(t *testing.T) {
	t.Parallel()
	s := openMachine(t)
	began := time.Now()
	said, ok := s.Try("PATH=/nowhere\npython3 server.py >log 2>&1 &\n/bin/sleep 600")
	if took := time.Since(began); ok || !strings.Contains(said, "python3: command not found\n") || took > harness.Patience {
		t.Errorf("after %v the step has said %q", took, said)
	}
}

// A page with a block that nobody runs, or a link that leads nowhere, is refused.
func TestPageFaults(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		"```\nls\n```":      `:1: nothing runs this block; its language is ""`,
		"    ls":            `:1: nothing runs this block; its language is ""`,
		"```text\nold\n```": `:1: nothing runs this block; its language is "text"`,
		"```sh\nls\n```\n\nOr:\n\n```text\nold\n```":                      `:7: nothing runs this block; its language is "text"`,
		"```sh\nls\n```\n```text\nold\n```":                               "",
		"1. One\n\n   ```js\n   f()\n   ```":                              `:3: nothing runs this block; its language is "js"`,
		"<!-- not run: -->\n```js\nf()\n```":                              `:2: nothing runs this block; its language is "js"`,
		"<!-- not run: a sketch -->\n```js\nf()\n```":                     "",
		"<!-- not run: a sketch -->\nText\n```js\nf()\n```":               `:1: no code block follows this comment`,
		"<!-- test: TestNone -->\n```js\nf()\n```":                        `:2: there is no test TestNone`,
		"<!-- test: TestSome -->\n```js\nf()\n```\n```js\nf()\n```":       `:5: nothing runs this block; its language is "js"`,
		"<!-- test: TestSome -->\nText\n```js\nf()\n```\n```js\nf()\n```": "",
		"```js title=\"a.js\"\nf()\n```":                                  `:1: no step uses a.js`,
		"```js title=\"a.js\"\nf()\n```\n<!-- run: node a.js -->":         "",
		"[a](b.md)":                             `:1: the link b.md leads to docs/b.md, which is not in the repository`,
		"# A `b` c.d\n[a](#a-b-cd) [b](a.md#e)": `:2: the link a.md#e leads to a heading that docs/a.md does not have`,
	} {
		p := manual.ReadPage("docs/a.md", []byte(source))
		p.Follow(map[string]bool{"docs/a.md": true}, map[string]*manual.Document{"docs/a.md": p})
		p.Examine(map[string]bool{"TestSome": true})
		if got := strings.Join(p.Faults, "\n"); !strings.HasPrefix(got, "docs/a.md"+want) && want != "" || want == "" && got != "" {
			t.Errorf("%q\ngot  %s\nwant %s", source, got, want)
		}
	}
}

// A step prints the same whether or not the shell has said meanwhile that something was killed.
func TestNoticeOfKilledJob(t *testing.T) {
	t.Parallel()
	s := openMachine(t)
	said, ok := s.Try("sleep 600 & kill -9 $!; wait $! || true\necho on")
	if !ok || !strings.Contains(said, "Killed") {
		t.Fatalf("the shell says %q", said)
	}
	if got := manual.Notice.ReplaceAllString(said, ""); got != "on\n" {
		t.Errorf("without the notice %q", got)
	}
}

func TestPrinted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		shown, said string
		want        bool
	}{
		{"a.b", "a.b", true},
		{"a.b", "a-b", false},
		{"a\n...\nb", "a\nb", true},
		{"a\n...\nb", "a\n1\n2\nb", true},
		{"a\n...\nb", "a\n1\n2", false},
		{"a ... b", "a 1 b", true},
		{"a ... b", "a 1\nb", false},
		{"back after 0.83 s, pid 7", "back after 12 ms, pid 1234", true},
		{"lost 0", "lost 1", false},
		{"Members: 2", "Members: 2\nmore", false},
	} {
		if got := manual.Printed(c.shown).MatchString(c.said + "\n"); got != c.want {
			t.Errorf("%q for %q: %v", c.said, c.shown, got)
		}
	}
}
