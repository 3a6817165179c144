//go:build linux

package manual

import (
	"encoding/xml"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Follow looks for what the links lead to.
func (p *Document) Follow(there map[string]bool, pages map[string]*Document) {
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

// Examine finds blocks that nobody runs.
func (p *Document) Examine(tests map[string]bool) {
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
		p.Faults = append(p.Faults, advice)
	}
}

const advice = `Write sh for commands, text right after them for what they print, title="FILE" for a file; or put above the block
<!-- test: TestName --> for the Go test that reads and runs it, or <!-- not run: WHY -->.`

// Run takes the steps that are left to a test, "" for TestPages, in a shell that open starts.
func (p *Document) Run(t *testing.T, test string, open func(*testing.T) *Shell) {
	var s *Shell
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
			said, ok := s.Try(command)
			if !ok {
				s.skipWithout(said)
				t.Fatalf("%s: this step fails, or does not end:\n%s\n%s", at, step.text, said)
			}
			return Notice.ReplaceAllString(said, "")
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
			if !Printed(step.text).MatchString(strings.TrimSpace(said) + "\n") {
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

// Printed is the pattern of what a block shows. A line of ... stands for any number of lines, a
// time or a process id for any other.
func Printed(shown string) *regexp.Regexp {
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

// Notice is what the shell itself says when something that runs in its background is killed. It may say so at any moment.
var Notice = regexp.MustCompile(`(?m)^\S+: line \d+: +\d+ (?:Killed|Terminated|Hangup|Aborted) .*\n`)

var (
	pid      = regexp.MustCompile(`\bpid \d+`)
	duration = regexp.MustCompile(`\b\d+(?:\\.\d+)? ?[µm]?s\b`)
)

// whole puts a part of a configuration into a small one, which has the realms and certificates
// that the part needs.
func whole(part string) string {
	var names []string // of the outermost elements
	dec, depth := xml.NewDecoder(strings.NewReader(part)), 0
	for {
		token, err := dec.Token()
		if err != nil { // the end, or what kzfast check will say
			break
		}
		switch e := token.(type) {
		case xml.StartElement:
			if depth++; depth == 1 {
				names = append(names, strings.TrimPrefix(e.Name.Space+":"+e.Name.Local, ":"))
			}
		case xml.EndElement:
			depth--
		}
	}
	has := func(any ...string) bool {
		return slices.ContainsFunc(names, func(n string) bool { return slices.Contains(any, n) })
	}
	switch {
	case len(names) == 0 || strings.Contains(part, "<gateway-config"):
		return part
	case has("realm", "keystore", "truststore", "kz:certificate", "kz:acme"):
		part = "<security>" + part + "</security>"
	case !has("service", "service-defaults", "cluster", "security", "kz:gateway", "kz:pool"):
		for _, e := range []string{"<type>echo</type>", "<accept>ws://localhost:59999/part</accept>", "<name>part</name>"} {
			if name, _, _ := strings.Cut(e[1:], ">"); !has(name) {
				part = e + part
			}
		}
		part = "<service>" + part + "</service>"
	}
	if !strings.Contains(part, "<service>") {
		part += "<service><name>part</name><accept>ws://localhost:59999/part</accept><type>echo</type></service>"
	}
	if !strings.Contains(part, "<security>") {
		part += "<security>"
		if !strings.Contains(part, "<ssl.encryption>disabled<") && (strings.Contains(part, "<accept>wss:") || strings.Contains(part, "<accept>https:")) {
			part += "<kz:acme/>"
		}
		for _, m := range regexp.MustCompile("<realm-name>(.*)</realm-name>").FindAllStringSubmatch(part, -1) {
			if realm := fmt.Sprintf(anyRealm, m[1]); !strings.Contains(part, realm) {
				part += realm
			}
		}
		part += "</security>"
	}
	return "<gateway-config>" + part + "</gateway-config>\n"
}

const anyRealm = "<realm><name>%s</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module>" +
	"<type>kz:http</type><success>required</success><options><url>http://localhost/</url></options></login-module></login-modules></authentication></realm>"
