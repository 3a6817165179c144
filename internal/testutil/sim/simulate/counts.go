//go:build linux

package main

import (
	"fmt"
	"maps"
	"slices"
)

// nameCounts counts the scenarios that have recorded a name, such as that of an exception.
type nameCounts struct {
	withAny int
	byName  map[string]int
}

// add counts the names of one scenario.
func (c *nameCounts) add(names []string) {
	if len(names) == 0 {
		return
	}
	if c.byName == nil {
		c.byName = map[string]int{}
	}
	c.withAny++
	for _, name := range names {
		c.byName[name]++
	}
}

// lines returns a line for each name, the most frequent first.
func (c *nameCounts) lines() (lines []string) {
	names := slices.Sorted(maps.Keys(c.byName))
	slices.SortStableFunc(names, func(a, b string) int { return c.byName[b] - c.byName[a] })
	for _, name := range names {
		lines = append(lines, fmt.Sprintf("%6d  %s", c.byName[name], name))
	}
	return lines
}

// printCounts prints in how many scenarios of a family each exception has applied, and the family's other counts.
func (s *search) printCounts(src *source) {
	percent := 100 * float64(src.excused.withAny) / float64(src.finished)
	s.console.printf("  exceptions: in %d of %d scenarios (%.1f%%)", src.excused.withAny, src.finished, percent)
	s.console.printLines("  ", src.excused.lines())
	if src.counted.withAny > 0 {
		s.console.printf("  other counts:")
		s.console.printLines("  ", src.counted.lines())
	}
}
