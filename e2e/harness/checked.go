//go:build linux

package harness

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// A treeBuild is one of the two builds of this tree. Each is made when it is first needed.
type treeBuild struct {
	program func() (string, error)
	twin    func() (string, error) // a copy of program; see [Member.ReplaceProgram]
}

var (
	checkedBuild = newTreeBuild("kzfast-checked", "-tags=checked")
	plainBuild   = newTreeBuild("kzfast")

	defaultBuild = checkedBuild
	plainTests   sync.Map // has the names of the tests that have called UsePlainBuild
)

func newTreeBuild(name string, flags ...string) *treeBuild {
	b := new(treeBuild)
	b.program = sync.OnceValues(func() (string, error) {
		if path := os.Getenv("KZFAST_BIN"); path != "" {
			return filepath.Abs(path)
		}
		path := filepath.Join(Scratch, name, "kzfast")
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return "", err
		}
		return path, Build{Name: name, Dir: "..", Args: append(flags, "./cmd/kzfast")}.To(path)
	})
	b.twin = sync.OnceValues(func() (string, error) {
		program, err := b.program()
		if err != nil {
			return "", err
		}
		path := filepath.Join(Scratch, name+"-twin")
		return path, copyProgram(program, path)
	})
	return b
}

// Kzfast returns the path of the program under test. That is the checked build, which ends at the first use of released
// memory, unless the test has asked for the plain one.
func Kzfast(t testing.TB) string {
	t.Helper()
	path, err := buildOf(t).program()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// UsePlainBuild gives t and its subtests the program as it is released. It is for tests that measure memory, CPU time or
// wake-ups, and must come before anything that starts a gateway.
func UsePlainBuild(t testing.TB) { plainTests.Store(t.Name(), true) }

// MainWithPlainBuild is [Main] with [UsePlainBuild] for every test.
func MainWithPlainBuild(run func() int) {
	defaultBuild = plainBuild
	Main(run)
}

func buildOf(t testing.TB) *treeBuild {
	for name := t.Name(); name != ""; name = name[:max(strings.LastIndexByte(name, '/'), 0)] {
		if _, ok := plainTests.Load(name); ok {
			return plainBuild
		}
	}
	return defaultBuild
}

// checkedFault returns the report of a checked build in the output of p, or "".
func (p *Process) checkedFault() string {
	const maxLines = 80
	if info, err := os.Stat(p.File); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	_, report, found := strings.Cut(p.Text(0), checked.Prefix)
	if !found {
		return ""
	}
	lines := strings.SplitN(report, "\n", maxLines+1)
	return checked.Prefix + strings.Join(lines[:min(len(lines), maxLines)], "\n")
}
