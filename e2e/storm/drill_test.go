//go:build linux

package storm

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	drill        = flag.Bool("drill", false, "run TestDrill, the storms of make storm")
	drillClients = flag.Int("clients", 3000, "clients of each storm of the drill")
	drillLogin   = flag.Duration("login", 4*time.Millisecond, "time for which a serial login blocks the backend")
	drillProgram = flag.String("backend", "", "node or python for every serial cell; by default Python has the queue of 5, and Node the others")
	drillLogs    = flag.Bool("logs", false, "keep the logs of a storm that misses the limit")
	drillOverlap = flag.Int("overlap", 3, "most overload cells that run at a time")
	drillRounds  = flag.Int("rounds", 3, "most rounds of a comparison with the latest release; rounds of TestBenchRow")
)

// The goals, as ratios to the limit and to the latest release.
const (
	limitGoal   = 1.15
	releaseGoal = 1.10
)

var listenQueues = []int{5, 128, 511}

// TestDrill plays the storms at full size, and adds a row for each to the table. It fails if a row misses its goal.
func TestDrill(t *testing.T) {
	if !*drill {
		t.Skip("the drill runs by make storm")
	}
	t.Cleanup(func() { results.check(t) })
	drillOverloads(t)
	for _, p := range []proxy{nginx, haproxy} { // the longest come first
		for _, queue := range listenQueues {
			againstLimit(t, fmt.Sprintf("peer/%s/queue=%d", p, queue), serialCell(p, queue))
		}
	}
	for _, p := range serviceTypes {
		drillRollback(t, p)
		for _, queue := range listenQueues {
			drillSerial(t, p, queue)
		}
		drillVariants(t, p)
		drillComparisons(t, p)
	}
}

// serialCell returns a storm on a backend that logs in one client at a time.
func serialCell(p proxy, queue int) cell {
	usual := node
	if queue == 5 {
		usual = python
	}
	return cell{proxy: p, clients: *drillClients, backend: backendSpec{program: cmp.Or(program(*drillProgram), usual), queue: queue, login: *drillLogin}}
}

func drillSerial(t *testing.T, p proxy, queue int) {
	for _, sides := range []string{"none", "client", "backend", "both"} {
		c := serialCell(p, queue)
		c.clientTLS, c.backend.tls = sides == "client" || sides == "both", sides == "backend" || sides == "both"
		againstLimit(t, fmt.Sprintf("serial/%s/queue=%d/tls=%s", p, queue, sides), c)
	}
}

func drillVariants(t *testing.T, p proxy) {
	for _, queue := range []int{5, 128} {
		for _, v := range []struct {
			name   string
			change func(*cell)
		}{
			{"two-survivors", func(c *cell) { c.survivors = 2 }},
			{"three-replicas", func(c *cell) { c.replicas, c.backend.login = 3, 3*c.backend.login }},
			{"lan", func(c *cell) { c.backend.roundTrip = time.Millisecond }},
			{"restart", func(c *cell) { c.restart = true }},
		} {
			c := serialCell(p, queue)
			v.change(&c)
			againstLimit(t, fmt.Sprintf("%s/%s/queue=%d", v.name, p, queue), c)
		}
	}
}

func drillComparisons(t *testing.T, p proxy) {
	for _, v := range []struct {
		name    string
		backend backendSpec
	}{
		{"parallel/%s/node", backendSpec{program: node, queue: 511, login: time.Second, parallel: true}},
		{"parallel/%s/python", backendSpec{program: python, queue: 5, login: time.Second, parallel: true}},
		{"fast/%s", backendSpec{program: node, queue: 511}},
		{"far/%s", backendSpec{program: node, queue: 511, roundTrip: 100 * time.Millisecond}},
	} {
		againstRelease(t, fmt.Sprintf(v.name, p), cell{proxy: p, clients: *drillClients, backend: v.backend})
	}
	c := serialCell(p, 128)
	c.hostDies, c.replicas, c.backend.login = true, 2, 2*c.backend.login
	againstRelease(t, fmt.Sprintf("host-dies/%s", p), c)
}

// drillRollback adds a row for the clients that are waiting when the survivor goes back to the latest release. Later
// attempts meet only that release, and do not count.
func drillRollback(t *testing.T, p proxy) {
	name := "rollback/" + string(p)
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		var rolledBack time.Time
		c := serialCell(p, 128)
		c.limit, c.upgradable = true, true
		c.midway = func(s *site) {
			rolledBack = time.Now() // those that it tells to retry do so before it has ended
			s.rollBack()
		}
		o := c.run(t)
		o.failures = slices.DeleteFunc(o.failures, func(f failure) bool { return f.began.After(rolledBack) })
		results.add(t, row{name: name, cell: c, outcome: o, figure: o.took, base: o.limit, baseName: "limit", goal: "no loss", kept: o.losesNoClient()})
	})
}

// againstLimit adds a row that compares a storm with the backend's limit. Such storms mostly sleep, and run side by side.
func againstLimit(t *testing.T, name string, c cell) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		c.limit = true
		o := c.run(t)
		r := row{name: name, cell: c, outcome: o, figure: o.took, base: o.limit, baseName: "limit"}
		if _, isPeer := peers[c.proxy]; !isPeer {
			r.goal, r.kept = fmt.Sprint(limitGoal), r.ratio() <= limitGoal && o.isClean()
		}
		results.add(t, r)
	})
}

// againstRelease adds a row that compares this tree with the latest release, which take turns. After a round that misses
// the goal there are more, and the medians count.
func againstRelease(t *testing.T, name string, c cell) {
	t.Run(name, func(t *testing.T) {
		if c.hostDies || c.backend.program == python { // the others are bound by the CPU, and run alone
			t.Parallel()
		}
		released := c
		released.release = harness.Latest
		r := row{name: name, cell: c, baseName: harness.Latest.Commit, goal: fmt.Sprint(releaseGoal)}
		var ours, theirs harness.Spread
		for round := range *drillRounds {
			o, base := runAlone(t, c), runAlone(t, released)
			t.Logf("this tree: %v\n%s: %v", o, r.baseName, base)
			ours, theirs = append(ours, c.compared(o)), append(theirs, c.compared(base))
			r.outcome, r.figure, r.base = o, ours.At(0.5), theirs.At(0.5)
			if c.hostDies { // a login that the dead host has begun must be repeated, or fail
				o.failures, o.repeated = nil, 0
			}
			r.kept = r.ratio() <= releaseGoal && o.isClean()
			if !o.isClean() || r.kept && round == 0 {
				break
			}
		}
		results.add(t, r)
	})
}

// compared returns the time by which c is compared with the latest release.
func (c cell) compared(o outcome) time.Duration {
	if c.hostDies {
		return o.noticed
	}
	return o.took
}

// runAlone plays a storm in a subtest, so that its processes have ended when it returns.
func runAlone(t *testing.T, c cell) (o outcome) {
	t.Helper()
	if !t.Run("storm", func(t *testing.T) { o = c.run(t) }) {
		t.FailNow()
	}
	if o.took == 0 {
		t.Skip("the storm was skipped")
	}
	return o
}
