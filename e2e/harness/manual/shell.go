//go:build linux

package manual

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Shell is a person's: it gets one step after the other, and ends at the first that fails.
type Shell struct {
	*harness.Process
	Dir   string
	Input string   // a pipe
	pipe  *os.File // the same, once something was written
	steps int
	Slow  time.Duration // how long a step may take; 0: patience
}

var missing = regexp.MustCompile(`(?m)(\S+): command not found$`)

// Run takes a step and waits for its end. The test is skipped if that needs a program that this machine
// does not have.
func (s *Shell) Run(step string) {
	s.T.Helper()
	if said, ok := s.Try(step); !ok {
		s.skipWithout(said)
		s.T.Fatalf("this step fails or does not end:\n%s", step)
	}
}

// skipWithout skips the test if a step has said that it misses a program.
func (s *Shell) skipWithout(said string) {
	s.T.Helper()
	if m := missing.FindStringSubmatch(said); m != nil {
		pkg, known := harness.Packages[m[1]]
		if !known {
			s.T.Fatalf("there is no program %s here; if a package brings it, name that in e2e/harness/packages.go", m[1])
		}
		harness.Installed(s.T, m[1], pkg)
	}
}

// Try answers what a step has printed, and whether it came to its end.
func (s *Shell) Try(step string) (said string, ok bool) {
	s.T.Helper()
	s.steps++
	end, from := fmt.Sprintf(`\nstep %d is done\n`, s.steps), s.Mark()
	if s.pipe == nil { // open for both, it does not wait for a shell that has ended already
		var err error
		if s.pipe, err = os.OpenFile(s.Input, os.O_RDWR, 0); err != nil {
			s.T.Fatal(err)
		}
		s.T.Cleanup(func() { s.pipe.Close() })
	}
	if _, err := s.pipe.WriteString(step + "\nprintf '" + end + "'\n"); err != nil {
		s.T.Fatal(err)
	}
	end = strings.ReplaceAll(end, `\n`, "\n")
	harness.Holds(cmp.Or(s.Slow, harness.Patience), func() bool {
		over := s.Ended()
		said, _, ok = strings.Cut(s.Text(from), end)
		return ok || over || missing.MatchString(said)
	})
	return said, ok
}

// Says waits until a file below the shell's folder has the text.
func (s *Shell) Says(name, text string) {
	s.T.Helper()
	harness.Eventually(s.T, harness.Patience, func() bool {
		b, _ := os.ReadFile(filepath.Join(s.Dir, name))
		return strings.Contains(string(b), text)
	}, "%s does not say %q", name, text)
}

// Password finds that of the administrator in a home.
func (s *Shell) Password(home string) string {
	s.T.Helper()
	m := regexp.MustCompile(`<name>admin</name>\s*<password>(.*)</password>`).FindSubmatch(harness.ReadFile(s.T, filepath.Join(s.Dir, home, "conf/jaas-config.xml")))
	if m == nil {
		s.T.Fatal("no administrator")
	}
	return string(m[1])
}
