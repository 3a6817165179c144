//go:build linux

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// unread are the pages whose code blocks are not run: they tell of another day or another product.
var unread = []string{
	"CHANGELOG.md",
	"docs/dev/spec/",  // what KAAZING Gateway does
	"conf/testdata/",  // the same
	"front/testdata/", // the same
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
func TestPages(t *testing.T) {
	t.Parallel()
	list, err := exec.Command(installed(t, "git", "git"), "-C", "..", "ls-files", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Skip("git does not know which pages there are, since this folder is no clone: git clone")
	}
	files := strings.Fields(string(list))
	there := map[string]bool{".": true}
	pages := make(map[string]*document)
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
			pages[file] = readPage(file, source)
			continue
		}
		for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllSubmatch(source, -1) {
			tests[string(m[1])] = true
		}
	}
	for file, p := range pages {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			p.follow(there, pages)
			read := !slices.ContainsFunc(unread, func(u string) bool { return strings.HasPrefix(file, u) })
			if read {
				p.examine(tests)
			}
			if len(p.faults) > 0 {
				t.Fatal(strings.Join(p.faults, "\n"))
			}
			if read {
				p.run(t, "", openMachine)
			}
		})
	}
}

// follow looks for what the links lead to.
func (p *document) follow(there map[string]bool, pages map[string]*document) {
	for _, l := range p.links {
		if strings.Contains(l.to, ":") { // on another host
			continue
		}
		to, anchor, _ := strings.Cut(l.to, "#")
		file := p.file
		if to != "" {
			file = path.Join(path.Dir(p.file), to)
		}
		switch other := pages[file]; {
		case !there[file]:
			p.fault(l.line, "the link %s leads to %s, which is not in the repository", l.to, file)
		case anchor != "" && other != nil && !other.anchors[anchor]:
			p.fault(l.line, "the link %s leads to a heading that %s does not have", l.to, file)
		}
	}
}

// examine finds blocks that nobody runs.
func (p *document) examine(tests map[string]bool) {
	idle := false
	for _, s := range p.steps {
		switch {
		case s.test != "" && !tests[s.test]:
			p.fault(s.line, "there is no test %s", s.test)
		case s.test != "", s.excuse != "", s.language == "sh", s.language == "run", s.prints():
		case s.title != "":
			named := func(o *step) bool { return o != s && strings.Contains(o.text, path.Base(s.title)) }
			if !slices.ContainsFunc(p.steps, named) {
				p.fault(s.line, "no step uses %s: show the command that does, in a block of sh or in <!-- run: COMMAND -->", s.title)
			}
		case s.language == "xml":
		default:
			idle = true
			p.fault(s.line, "nothing runs this block; its language is %q", s.language)
		}
	}
	if idle {
		p.faults = append(p.faults, advice)
	}
}

const advice = `Write sh for commands, text right after them for what they print, title="FILE" for a file; or put above the block
<!-- test: TestName --> for the Go test that reads and runs it, or <!-- not run: WHY -->.`

// run takes the steps that are left to a test, "" for TestPages, in a shell that open starts.
func (p *document) run(t *testing.T, test string, open func(*testing.T) *shell) {
	var s *shell
	said := ""
	for _, step := range p.steps {
		if step.test != test || step.excuse != "" {
			continue
		}
		if s == nil {
			s = open(t)
		}
		at := fmt.Sprintf("%s:%d", p.file, step.line)
		take := func(command string) string {
			t.Helper()
			said, ok := s.try(command)
			if !ok {
				s.skipWithout(said)
				t.Fatalf("%s: this step fails, or does not end:\n%s\n%s", at, step.text, said)
			}
			return notice.ReplaceAllString(said, "")
		}
		switch {
		case step.title != "":
			take(write(step.title, step.text))
		case step.language == "sh":
			said = take(step.text)
		case step.language == "run":
			if step.after == nil || step.after.language == "text" {
				said = ""
			}
			said += take(step.text)
		case step.language == "text":
			if !printed(step.text).MatchString(strings.TrimSpace(said) + "\n") {
				t.Errorf("%s: the commands before print something else:\n%s", at, said)
			}
		case step.language == "xml":
			file := path.Base(p.file) // so that faults name the page and its line
			text := strings.Repeat("\n", step.line) + whole(step.text)
			if strings.HasPrefix(step.text, "<?xml") {
				text = step.text
			}
			answer := take(write(file, text) + "kzfast check " + file + " || true\nrm " + file)
			if !strings.Contains(answer, "1 file(s): ") {
				t.Errorf("%s: kzfast check says %s", at, answer)
			}
			for fault := range strings.Lines(answer) {
				if strings.Contains(fault, "] ") && !strings.Contains(fault, "on this host:") {
					t.Error(fault)
				}
			}
		}
	}
}

// write is the command that writes a file.
func write(file, text string) string {
	return fmt.Sprintf("mkdir -p \"$(dirname '%s')\"\ncat >'%[1]s' <<'END OF THE FILE'\n%sEND OF THE FILE\n", file, text)
}

// printed is the pattern of what a block shows. A line of ... stands for any number of lines, a
// time or a process id for any other.
func printed(shown string) *regexp.Regexp {
	pattern := "^"
	for line := range strings.Lines(strings.TrimSpace(shown) + "\n") {
		if line == "...\n" {
			pattern += `(?:.*\n)*`
			continue
		}
		line = regexp.QuoteMeta(strings.TrimRight(line, " \n"))
		line = pid.ReplaceAllString(duration.ReplaceAllString(line, `[\d.]+ ?[µm]?s`), `pid \d+`)
		pattern += strings.ReplaceAll(line, `\.\.\.`, `.*`) + ` *\n`
	}
	return regexp.MustCompile(pattern + "$")
}

// notice is what the shell itself says when something that runs in its background is killed. It may say so at any moment.
var notice = regexp.MustCompile(`(?m)^\S+: line \d+: +\d+ (?:Killed|Terminated|Hangup|Aborted) .*\n`)

var (
	pid      = regexp.MustCompile(`\bpid \d+`)
	duration = regexp.MustCompile(`\b\d+(?:\\.\d+)? ?[µm]?s\b`)
)

// A step that misses a program ends at once, also when that is started behind the others and nobody sees
// what the shell says of it.
func TestStepWithoutProgram(t *testing.T) {
	t.Parallel()
	s := openMachine(t)
	began := time.Now()
	said, ok := s.try("PATH=/nowhere\npython3 server.py >log 2>&1 &\n/bin/sleep 600")
	if took := time.Since(began); ok || !strings.Contains(said, "python3: command not found\n") || took > patience {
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
		p := readPage("docs/a.md", []byte(source))
		p.follow(map[string]bool{"docs/a.md": true}, map[string]*document{"docs/a.md": p})
		p.examine(map[string]bool{"TestSome": true})
		if got := strings.Join(p.faults, "\n"); !strings.HasPrefix(got, "docs/a.md"+want) && want != "" || want == "" && got != "" {
			t.Errorf("%q\ngot  %s\nwant %s", source, got, want)
		}
	}
}

// A step prints the same whether or not the shell has said meanwhile that something was killed.
func TestNoticeOfKilledJob(t *testing.T) {
	t.Parallel()
	s := openMachine(t)
	said, ok := s.try("sleep 600 & kill -9 $!; wait $! || true\necho on")
	if !ok || !strings.Contains(said, "Killed") {
		t.Fatalf("the shell says %q", said)
	}
	if got := notice.ReplaceAllString(said, ""); got != "on\n" {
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
		if got := printed(c.shown).MatchString(c.said + "\n"); got != c.want {
			t.Errorf("%q for %q: %v", c.said, c.shown, got)
		}
	}
}
