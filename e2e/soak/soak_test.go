//go:build linux

package soak

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The drills of "make soak": slow, on a quiet machine, with figures that decide.
// They are a report with an exit status and no part of the tests.
var (
	drillName  = flag.String("drill", "", "run this drill of make soak, or all")
	drillScale = flag.Float64("scale", 1, "number of clients and rounds of a drill, as a share of the full size")
	drillRuns  = flag.Int("runs", 0, "repeat a drill so often instead of its usual number")
)

// A drill is one way to lose members or clients, and what must come of it.
type drill struct {
	name, what string
	run        func(t *testing.T, r *report)
}

var drills = []drill{
	{"kill", "kill -9 of one of three members", drillKill},
	{"login", "the same, and each client has to log in at a server that takes 100 ms", drillLogin},
	{"arrive", "ordinary clients arrive evenly at the public address of three members", drillArrive},
	{"kill-tls", "kill -9 of one of three members, over TLS", drillKillTLS},
	{"cut", "the network of one of three members is cut", drillCut},
	{"stop", "one of three members is stopped (SIGSTOP)", drillStop},
	{"nearfull", "kill -9 when the survivors have just enough places", drillNearFull},
	{"trapped", "a member lives and takes no clients", drillTrapped},
	{"ill", "one member of three or ten is alive but fails its clients or is unreachable, beside HAProxy", drillIll},
	{"restart", "all members but one are killed and started together", drillRestart},
	{"rolling", "planned restarts one after the other, with the clients of this project", drillRolling},
	{"drain", "one of three members is drained, restarted, and gets its share back", drillDrain},
	{"replace", "members of every shape of cluster are replaced, killed, frozen and cut off, under every kind of client", drillReplace},
	{"feed", "kill -9 of members that hear one feed, whose clients come back to their places", drillFeed},
	{"slow", "most subscribers of a broadcast stop reading", drillSlow},
	{"slow-read", "clients and backends read 1 MB at 2 kB/s, stall, or never read", drillSlowRead},
	{"flood", "one client sends 100 times its limit beside 1,000 others", drillFlood},
	{"renew", "the certificate of a member is replaced under its clients", drillRenew},
	{"relay", "a relayed message against a proxied one", drillRelay},
	{"roam", "resumable clients lose their connections in every way, while members reload, upgrade and die", drillRoam},
	{"roam-cost", "a message and an idle client with kz:client.grace against the same without", drillRoamCost},
	{"profile-cost", "a message during a CPU profile against the same without", drillProfileCost},
	{"reload", "a member reloads a hundred times under 15,000 WebSockets", drillReload},
	{"reload-proxy", "the same with proxied pairs over TLS and event streams", drillReloadProxy},
	{"upgrade", "a member becomes the next release, and the one before again", drillUpgrade},
	{"backend", "the back ends of a proxy restart, one after the other", drillBackEnd},
	{"reverse", "clients reach services behind a firewall, beside a plain proxy", drillReverse},
	{"reload-many", "a member reloads 1,000 times, and holds no more afterwards", drillReloadMany},
	{"reload-peers", "kzfast, nginx, HAProxy and Caddy reload under the same clients and requests", drillReloadPeers},
	{"watched", "operators look at 45,000 sessions while clients come and go", drillWatched},
	{"large", "one member holds 200,000 WebSockets in an emulated machine", drillLarge},
	{"chaos", "clients of all kinds verify every byte through overlapping reloads, drains, signals and cuts", drillChaos},
}

// TestSoak runs the drills that were asked for.
func TestSoak(t *testing.T) {
	harness.UsePlainBuild(t)
	if *drillName == "" {
		t.Skip("the drills run by make soak")
	}
	busy = loadAverage()
	known := *drillName == "all"
	for _, d := range drills {
		if *drillName != "all" && *drillName != d.name {
			continue
		}
		known = true
		r := &report{drill: d.name}
		soaked = append(soaked, r)
		r.say("%s", d.what)
		r.part(t, d.name, func(t *testing.T) { d.run(t, r) })
		if r.broken {
			r.rows = append(r.rows, row{"a part did not come to its end", "see above", "", "BROKEN"})
		}
		if slices.ContainsFunc(r.rows, row.missed) {
			t.Fail()
		}
	}
	if !known {
		t.Errorf("there is no drill %q", *drillName)
	}
}

// size is a number of clients, scaled.
func size(full int) int { return max(int(float64(full)**drillScale), 1) }

// rounds is how often a drill is repeated.
func rounds(full int) int {
	if *drillRuns > 0 {
		return *drillRuns
	}
	return max(int(float64(full)*min(*drillScale*2, 1)), 1)
}

// A report collects the figures of one drill.
type report struct {
	drill  string
	rows   []row
	broken bool // the drill did not come to its end
}

type row struct{ what, figure, goal, verdict string }

func (l row) missed() bool { return l.verdict != "" && l.verdict != "kept" }

var (
	soaked []*report
	busy   string // load average before the first drill
)

// part runs a drill or a part of one. What has not come to its end, or is
// skipped because the machine lacks something, shows in the table.
func (r *report) part(t *testing.T, name string, run func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		defer func() { r.broken = r.broken || t.Failed() || t.Skipped() }()
		run(t)
	})
}

// goal adds a figure that has a goal.
func (r *report) goal(what string, kept bool, figure, goal string) {
	verdict := "kept"
	if !kept {
		verdict = "MISSED"
	}
	r.rows = append(r.rows, row{what, figure, goal, verdict})
}

// fact adds a figure that helps to judge the others.
func (r *report) fact(what, figure string) { r.rows = append(r.rows, row{what, figure, "", ""}) }

// say tells at once how a drill goes on.
func (r *report) say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%-12s %s\n", r.drill, fmt.Sprintf(format, args...))
}

// summary prints the table of all drills, behind the output of the tests.
func summary() {
	if len(soaked) == 0 {
		return
	}
	fmt.Printf("\n%s, %d CPUs, load average when it began %s; others at work make each time an upper bound\n\n",
		time.Now().UTC().Format("2006-01-02 15:04 UTC"), runtime.NumCPU(), busy)
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer w.Flush()
	fmt.Fprintln(w, "drill\tmeasured\tfigure\tgoal\tverdict")
	fmt.Fprintln(w, "-----\t--------\t------\t----\t-------")
	for _, r := range soaked {
		name := r.drill
		for _, l := range r.rows {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", name, l.what, l.figure, l.goal, l.verdict)
			name = ""
		}
	}
}
