//go:build linux

package hosts

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A position identifies a cell of the matrix.
type position struct {
	harm      harm
	discovery discovery
	victim    int
}

func (p position) String() string {
	return fmt.Sprintf("%s.%s.gw%d", p.harm.name, p.discovery, p.victim+1)
}

func (p position) newCell(t *testing.T, with programs) *cell {
	return newCell(t, p.discovery, p.victim, with)
}

// wantPass fails the test if the cell has a fault.
func (p position) wantPass(t *testing.T, with programs) {
	if err := p.newCell(t, with).play(p.harm.script); err != nil {
		t.Error(err)
	}
}

func matrix(rows []harm) (all []position) {
	for _, h := range rows {
		for _, d := range []discovery{byName, byAddress, byMulticast} {
			if h.only == nil || slices.Contains(h.only, d) {
				all = append(all, position{h, d, 0}, position{h, d, 1})
			}
		}
	}
	return all
}

func named(t *testing.T, rows []harm, names ...string) []position {
	found := slices.DeleteFunc(matrix(rows), func(p position) bool { return !slices.Contains(names, p.String()) })
	if len(found) != len(names) {
		t.Fatalf("of the cells %v, only %v exist", names, found)
	}
	return found
}

// selected returns the quick cells, or all with -matrix.
func selected(t *testing.T, rows []harm, quick ...string) []position {
	if *fullMatrix {
		return matrix(rows)
	}
	return named(t, rows, quick...)
}

// runCells runs a subtest for each cell. They mostly wait, so -width limits them instead of -parallel.
func runCells(t *testing.T, cells []position, test func(*testing.T, position)) {
	var running sync.WaitGroup
	slots := make(chan struct{}, max(*width, 1))
	for _, p := range cells {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(p.String(), func(t *testing.T) { test(t, p) })
		})
	}
	running.Wait()
}

//ci:slow
//ci:must-run // the cluster forms and heals on hosts whose names and networks are not simple
func TestHosts(t *testing.T) {
	t.Parallel()
	tree := only(harness.Kzfast(t))
	runCells(t, selected(t, harms,
		"debian-hosts-on-both.names.gw1", "dual-stack.names.gw2", "dhcp.addresses.gw2", "ifdown-ifup.multicast.gw1",
		"late-interface.multicast.gw2", "blocked-feed.names.gw1", "wrong-key.names.gw1", "wrong-key.multicast.gw2",
	), func(t *testing.T, p position) { p.wantPass(t, tree) })
}

// A cluster in the middle of an upgrade passes every cell that the latest release passes alone, whichever member is harmed.
//
//ci:slow
//ci:must-run
func TestHostsMixedWithRelease(t *testing.T) {
	t.Parallel()
	// The tree gets a version of its own, because members of one version must have equal hashes of their configurations.
	old, tree := harness.Latest.Program(t), harness.LaterRelease(t, "99.9.0")
	runCells(t, selected(t, harms, "dhcp-renewal.multicast.gw1", "none.names.gw2"), func(t *testing.T, p position) {
		var alone error
		if *fullMatrix { // it is known to pass the quick cells
			t.Run("alone", func(t *testing.T) { alone = p.newCell(t, only(old)).play(p.harm.script) })
		}
		if alone != nil {
			t.Skipf("the release fails alone: %v", alone)
		}
		t.Run("old-victim", func(t *testing.T) { p.wantPass(t, programs{victim: old, partner: tree, author: old}) })
		t.Run("old-partner", func(t *testing.T) { p.wantPass(t, programs{victim: tree, partner: old, author: old}) })
	})
}
