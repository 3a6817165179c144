//go:build linux

package restarts

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A story is an operation on a deployment, in the presence of a crowd.
type story struct {
	name       string
	deployment deployment
	crowd      []group
	stream     stream // that each gateway carries besides

	// operate begins when the whole crowd has been served. The measures cover the time from then until the crowd is back.
	operate func(*run)

	controls []contender // that are only reported; those of the goals and the latest release always run
	goals    []goal      // besides being no worse than the latest release
	prices   []price
	inGate   bool
}

// A contender is a program that takes the place of the gateways.
type contender struct {
	name     string
	release  *harness.Release // nil for the working tree and HAProxy
	settings string           // further children of kz:gateway
}

var (
	workingTree   = contender{name: "tree"}
	haproxy       = contender{name: "haproxy"}
	latestRelease = contender{name: "release", release: harness.Latest}
)

func (c contender) program(t *testing.T) string {
	switch {
	case c == haproxy:
		return harness.Installed(t, "haproxy", "haproxy")
	case c.release != nil:
		return c.release.Program(t)
	}
	return harness.Kzfast(t)
}

// contenders returns all programs that the story runs through, the working tree first.
func (s story) contenders() []contender {
	all := []contender{workingTree, latestRelease}
	add := func(c contender) {
		if !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	for _, g := range s.goals {
		if g.hasControl() {
			add(g.control)
		}
	}
	for _, c := range s.controls {
		add(c)
	}
	return all
}
