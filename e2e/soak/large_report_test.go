//go:build linux

package soak

import (
	"fmt"
	"slices"
	"testing"
)

// A largeReport holds the figures of the drill large against their goals.
type largeReport struct {
	*report
	connections int
}

func (l *largeReport) proxied() int { return min(l.connections, mostProxied) }

func (f figures) has(name string) bool {
	_, ok := f[name]
	return ok
}

func asMillis(seconds float64) string { return fmt.Sprintf("%.0f ms", seconds*1e3) }

// goalAtSize adds a row whose goal is stated for goalSize connections. It has a verdict only if the goal applies.
func (l *largeReport) goalAtSize(applies bool, what string, kept bool, figure, goal string) {
	if applies {
		l.goal(what, kept, figure, goal)
	} else {
		l.rows = append(l.rows, row{what, figure, fmt.Sprintf("%s at %d", goal, goalSize), ""})
	}
}

// stall adds the stall of a step that has run. limit is in seconds.
func (l *largeReport) stall(f figures, step, what string, limit float64) {
	if stall, ok := f[step+".stall"]; ok {
		l.goalAtSize(l.connections <= goalSize, "stall "+what, stall <= limit, asMillis(stall), asMillis(limit))
	}
}

// cost compares the processor time of something at the baseline and at n connections.
func (l *largeReport) cost(f figures, name, what string, n int) {
	if full, ok := f[name+".full"]; ok {
		base := f[name+".baseline"]
		l.goal(fmt.Sprintf("CPU time of %s at %d; at %d", what, baselineOf(n), n), full <= 1.2*base,
			fmt.Sprintf("%.1f; %.1f µs: %.2f x", base*1e6, full*1e6, full/base), "1.2 x")
	}
}

// none adds a count that must be zero.
func (l *largeReport) none(f figures, name, what string) {
	if n, ok := f[name]; ok {
		l.goal(what, n == 0, fmt.Sprintf("%.0f", n), "0")
	}
}

func (l *largeReport) judgeHold(f figures) {
	n := l.connections
	if each, ok := f["memory.process"]; ok {
		l.goalAtSize(n >= goalSize, fmt.Sprintf("process memory for each of %d connections", n), each <= 450, fmt.Sprintf("%.0f bytes", each), "450 bytes")
		l.fact("process memory without connections", fmt.Sprintf("%.0f MB", f["memory.empty"]/(1<<20)))
		l.fact("kernel memory for each: both ends; charged to the member", fmt.Sprintf("%.0f; %.0f bytes", f["memory.kernel"], f["memory.charged"]))
	}
	l.cost(f, "accept", "an accept", n)
	l.cost(f, "connect", "an accept and a connect", n)
	l.cost(f, "message", "a message", n)
	for _, s := range [][2]string{
		{"fill", "while filling"}, {"idle", "while idle"}, {"sessions", "in sessions"}, {"top", "in top"}, {"metrics", "in /metrics"},
		{"broadcast", "in one broadcast"}, {"leave", "when half leave at once"},
	} {
		l.stall(f, s[0], s[1], 0.050)
	}
	if late, ok := f["idle.late"]; ok {
		l.fact("longest time that the idle kernel ran no process", asMillis(late))
	}
	if each, ok := f["broadcast.cpu"]; ok {
		l.fact("CPU time of the broadcast for each client", fmt.Sprintf("%.1f µs", each*1e6))
	}
	l.none(f, "broadcast.missed", "clients that missed the broadcast")
	l.judgeReload(f, "dry-run", "a dry run")
	l.judgeReload(f, "reload", "a reload")
	l.judgeUpgrade(f)
	l.none(f, "ping.missed", fmt.Sprintf("of %d connections, without a response to a ping", n))
}

func (l *largeReport) judgeReload(f figures, step, what string) {
	if !f.has(step + ".executed") {
		return
	}
	limit := 0.050
	if l.connections <= baselineSize {
		limit = 0.025
	}
	l.stall(f, step, "in "+what, limit)
	l.fact("  pause that it reports", asMillis(f[step+".reported"]))
	before := f[step+".resident"]
	peak := before + f[step+".extra"]
	l.goalAtSize(l.connections >= goalSize, "  peak memory", peak <= 1.25*before, fmt.Sprintf("%.0f MB: %.2f x", peak/(1<<20), peak/before), "1.25 x")
	l.none(f, step+".executed", "  executions of the program")
}

func (l *largeReport) judgeUpgrade(f figures) {
	if !f.has("upgrade.executed") {
		return
	}
	n, stall, extra := float64(l.connections), f["upgrade.stall"], f["upgrade.extra"]
	isLarge := l.connections >= goalSize // or else the fixed costs of a start dominate
	l.goalAtSize(isLarge, "stall in an upgrade; for each connection", stall/n <= 14e-6, fmt.Sprintf("%s; %.1f µs", asMillis(stall), stall/n*1e6), "14 µs")
	l.fact("  pause that it reports", asMillis(f["upgrade.reported"]))
	l.goalAtSize(isLarge, "  peak memory; extra for each connection", extra/n <= 1000, fmt.Sprintf("%.0f MB; %.0f bytes", (f["upgrade.resident"]+extra)/(1<<20), extra/n), "1 kB")
	l.goal("  executions of the program", f["upgrade.executed"] == 1, fmt.Sprint(f["upgrade.executed"]), "1")
}

func (l *largeReport) judgeProxy(f figures) {
	l.none(f, "proxy.missed", fmt.Sprintf("of %d clients of a proxy to one backend address, lost", l.proxied()))
	l.cost(f, "proxy", "a proxied client", l.proxied())
	l.stall(f, "proxy", "while the proxy fills", 0.050)
	if each, ok := f["proxy.memory"]; ok {
		l.fact("process memory for each proxied client", fmt.Sprintf("%.0f bytes", each))
	}
}

func (l *largeReport) judgeLimit(m memoryLimit, f figures) {
	if !f.has("killed") {
		return
	}
	l.none(f, "killed", fmt.Sprintf("limit %v, %.0f clients: times killed", m, f["dialed"]))
	if f["killed"] == 0 {
		used := f["used"] / float64(m.bytes)
		l.goal(fmt.Sprintf("  memory in use at the first refusal, with %.0f clients", f["fit"]), used >= 0.7, fmt.Sprintf("%.0f %%", 100*used), "70 % or more")
		l.none(f, "missed", "  admitted clients without a response to a ping")
	}
}

func TestLargeDrillJudgesOnlyGoalsThatApply(t *testing.T) {
	t.Parallel()
	measured := figures{"idle.stall": 0.06, "top.stall": 0.004, "memory.process": 500, "ping.missed": 1}
	for connections, want := range map[int][]string{
		20_000:    {"60 ms", "1"},
		200_000:   {"500 bytes", "60 ms", "1"},
		1_000_000: {"500 bytes", "1"},
	} {
		l := &largeReport{report: new(report), connections: connections}
		l.judgeHold(measured)
		var missed []string
		for _, r := range l.rows {
			if r.missed() {
				missed = append(missed, r.figure)
			}
		}
		if !slices.Equal(missed, want) {
			t.Errorf("%d connections: missed %q, want %q", connections, missed, want)
		}
	}
}
