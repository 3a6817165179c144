//go:build linux

package e2e

import (
	"fmt"
	"os"
	"runtime"
	"strings"
)

// The section of BENCHMARKS.md that belongs to make scale.
const (
	scaleBegin = "<!-- scale:begin, written by make scale -->\n"
	scaleEnd   = "<!-- scale:end -->"
)

// writeSection replaces what stands between the marks, or appends it.
func writeSection(file, section string) error {
	old, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(old), scaleBegin)
	_, after, found := strings.Cut(rest, scaleEnd)
	if !found {
		before, after = strings.TrimRight(string(old), "\n")+"\n\n", "\n"
	}
	return os.WriteFile(file, []byte(before+scaleBegin+section+scaleEnd+after), 0o644)
}

// table is what a reader of BENCHMARKS.md sees.
func (s *scaling) table() string {
	var w strings.Builder
	last := s.costs[len(s.costs)-1]
	fmt.Fprintf(&w, "## One cluster of %d members\n\n", s.members)
	fmt.Fprintf(&w, "`make scale`, %s; %d CPUs and one loopback interface for all members and clients; %.0f minutes ([how it is measured](docs/dev/drills.md#one-cluster-of-50-members)).\n\n",
		s.machine, runtime.NumCPU(), s.took.Minutes())
	w.WriteString("| | |\n|---|---|\n")
	line := func(what, format string, args ...any) {
		fmt.Fprintf(&w, "| %s | %s |\n", what, fmt.Sprintf(format, args...))
	}
	line("idle WebSockets", "%d", s.inside)
	if s.stopped != "" {
		line("why not more", "%s", s.stopped)
	}
	line("memory of a member without clients", "%d MB", s.memory.member>>20)
	line("memory of a WebSocket, at its member", "%d bytes", s.memory.client)
	line("memory of a WebSocket, in the kernel", "%d bytes, of which a real host has half: here both ends are on one machine", s.memory.kernel)
	how := "at once"
	if *scaleApart {
		how = "one after the other"
	}
	line("all members started "+how+": all serve; all hand out all", "%s; %s", seconds(last.serving), seconds(last.formed))
	line("clients of a member: fewest, mean, most", "%d, %d, %d", s.spread[0], s.spread[1], s.spread[2])
	line(fmt.Sprintf("a member is killed: its %d clients are back at others", s.back.orphans), "%s after the kill; each %v after it noticed", seconds(s.back.last), s.back.back)
	line("redirects to the dead member; clients of others that lost theirs", "%d; %d", s.back.dead, s.back.others)

	fmt.Fprintf(&w, "\nWhat a member needs to belong to a cluster (`kz:profile` %s), without clients:\n\n", *scaleProfile)
	w.WriteString("| members | CPU at rest | sent at rest | CPU while a member dies | sent meanwhile | nobody hands out the dead after |\n|---|---|---|---|---|---|\n")
	for _, c := range s.costs {
		fmt.Fprintf(&w, "| %d | %.2f %% | %.1f kB/s | %.2f %% | %.1f kB/s | %s |\n",
			c.members, 100*c.idle.cpu, c.idle.bytes/1000, 100*c.death.cpu, c.death.bytes/1000, seconds(c.noticed))
	}
	if len(s.costs) > 1 {
		fmt.Fprintf(&w, "| **200, extrapolated** | %.1f %% | %.0f kB/s | | | |\n",
			100*at200(s.costs, func(c cost) float64 { return c.idle.cpu }), at200(s.costs, func(c cost) float64 { return c.idle.bytes })/1000)
		w.WriteString("\nThe last line continues the straight line through the others. It assumes that what grows with the cluster grows with the number of its " +
			"members: one link to each, and gossip of constant size. CPU is per cent of one processor of this machine.\n")
	}
	return w.String()
}
