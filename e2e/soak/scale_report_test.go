//go:build linux

package soak

import (
	"fmt"
	"os"
	"runtime"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The section of docs/dev/benchmarks.md that belongs to make scale.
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

// table is what a reader of docs/dev/benchmarks.md sees.
func (s *scaling) table() string {
	var w strings.Builder
	last := s.costs[len(s.costs)-1]
	fmt.Fprintf(&w, "## One cluster of %d members\n\n", s.members)
	fmt.Fprintf(&w, "`make scale`, %s; %d CPUs and one loopback interface for all members and clients; %.0f minutes ([method](drills.md#one-cluster-of-50-members)).\n\n",
		s.machine, runtime.NumCPU(), s.took.Minutes())
	w.WriteString("| | |\n|---|---|\n")
	line := func(what, format string, args ...any) {
		fmt.Fprintf(&w, "| %s | %s |\n", what, fmt.Sprintf(format, args...))
	}
	line("idle WebSockets", "%d", s.inside)
	if s.stopped != "" {
		line("limited by", "%s", s.stopped)
	}
	line("memory per member, without clients", "%d MB", s.memory.member>>20)
	line("member's memory growth per WebSocket", "%d bytes", s.memory.client)
	line("kernel memory per WebSocket", "%d bytes for both ends; a real host has one end", s.memory.kernel)
	how := "at once"
	if *scaleApart {
		how = "one after the other"
	}
	line("all members started "+how+": until all serve; until all know each other", "%s; %s", harness.Seconds(last.serving), harness.Seconds(last.formed))
	line("clients per member: minimum, mean, maximum", "%d, %d, %d", s.spread[0], s.spread[1], s.spread[2])
	line(fmt.Sprintf("a member is killed: its %d clients have reconnected", s.back.Orphans), "%s after the kill; each %v after it noticed", harness.Seconds(s.back.Last), s.back.Back)
	line("redirects to the dead member; other members' clients disconnected", "%d; %d", s.back.Dead, s.back.Others)
	line("the machine's CPU use: while clients arrive; at rest; while they reconnect", "%v", s.load)

	fmt.Fprintf(&w, "\nCluster overhead per member (`kz:profile` %s), without clients:\n\n", *scaleProfile)
	w.WriteString("| members | CPU, idle | traffic, idle | CPU during a failure | traffic during a failure | dead member removed everywhere after |\n|---|---|---|---|---|---|\n")
	for _, c := range s.costs {
		fmt.Fprintf(&w, "| %d | %.2f %% | %.1f kB/s | %.2f %% | %.1f kB/s | %s |\n",
			c.members, 100*c.idle.CPU, c.idle.Bytes/1000, 100*c.death.CPU, c.death.Bytes/1000, harness.Seconds(c.noticed))
	}
	if len(s.costs) > 1 {
		fmt.Fprintf(&w, "| **200, extrapolated** | %.1f %% | %.0f kB/s | | | |\n",
			100*at200(s.costs, func(c cost) float64 { return c.idle.CPU }), at200(s.costs, func(c cost) float64 { return c.idle.Bytes })/1000)
		w.WriteString("\nThe last row is a linear extrapolation, which assumes one link per member and gossip of constant size. " +
			"CPU is a percentage of one core.\n")
	}
	return w.String()
}
