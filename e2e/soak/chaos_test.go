//go:build linux

package soak

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The chaos test runs all features together while overlapping operations disturb them. Each file has one job:
//
//	chaos_topology    the gateways, their configurations and the routes through them
//	chaos_backends    the servers behind the gateways
//	chaos_flow        one request or connection: its seeded bytes, and how it ended
//	chaos_clients     the kinds of clients; chaos_http and chaos_streams have their protocols
//	chaos_phases      silent, trickling and busy periods
//	chaos_operations  reloads, upgrades, drains, signals, restarts and cuts, and their schedule
//	chaos_grants      which operation may end which flow, and how
//	chaos_leaks       gauges, descriptors and goroutines
//
// A seed fixes the schedule and each client's sequence of flows. It does not fix how they interleave, so a failure
// may need several runs of its seed to show again.
var (
	chaosFirstSeed = flag.Uint64("seed", 1, "first seed of the chaos drill; -runs is the number of seeds")
	chaosJobs      = flag.Int("jobs", 4, "number of seeds that the chaos drill runs at once")
)

const (
	chaosFixedSeed = 1
	chaosSpan      = 12 * time.Second // in which operations begin
	chaosMostShown = 40               // faults in a report
)

// A chaosRun is the system under test and the record of what happens to it.
type chaosRun struct {
	*chaosTopology
	t     *testing.T
	seed  uint64
	epoch time.Time // zero of the timeline
	pacer chaosPacer

	mu     sync.Mutex
	flows  []*chaosFlow // by id
	events []*chaosEvent
	faults []string // other than the ends of flows
}

func newChaosRun(t *testing.T, seed uint64) *chaosRun {
	t.Helper()
	c := &chaosRun{t: t, seed: seed, epoch: time.Now()}
	c.chaosTopology = newChaosTopology(t, c)
	return c
}

// play runs the clients through the phases while the steps are carried out, and returns every fault.
func (c *chaosRun) play(phases []chaosPhase, steps []chaosStep) []string {
	c.awaitRoutes()
	base := c.baseUsage()
	c.epoch = time.Now()

	var operations, clients sync.WaitGroup
	done := make(chan struct{})
	operations.Go(func() { c.pacer.follow(phases, c.epoch) })
	c.startClients(&clients, done)
	for _, s := range steps {
		operations.Go(func() {
			time.Sleep(s.at)
			s.run(c, s)
		})
	}
	operations.Wait()
	close(done)
	clients.Wait()

	c.awaitRoutes()
	c.checkLeaks(base)
	return c.verdict()
}

// chaosRandom returns the seed's n-th generator.
func chaosRandom(seed uint64, n int) *rand.Rand { return rand.New(rand.NewPCG(seed, uint64(n))) }

func (c *chaosRun) failf(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = append(c.faults, c.clock(time.Now())+" "+fmt.Sprintf(format, args...))
}

// clock renders a moment of the timeline.
func (c *chaosRun) clock(at time.Time) string { return fmt.Sprintf("%6.2f", at.Sub(c.epoch).Seconds()) }

// verdict lists the faults, with each flow whose end no operation accounts for.
func (c *chaosRun) verdict() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	faults := slices.Clone(c.faults)
	for _, f := range c.flows {
		if err := f.backendFault.Load(); err != nil {
			faults = append(faults, fmt.Sprintf("%s %v: at the backend: %v", c.clock(f.ended), f, *err))
		}
		if f.end != endCompleted && !f.probe && !slices.ContainsFunc(c.events, f.mayBeEndedBy) {
			faults = append(faults, fmt.Sprintf("%s %v, begun at %s: %v after %d bytes: %v",
				c.clock(f.ended), f, strings.TrimSpace(c.clock(f.began)), f.end, f.received, f.err))
		}
	}
	return faults
}

// report renders faults with all that is needed to understand and repeat them.
func (c *chaosRun) report(faults []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %d faults\n", c.seed, len(faults))
	for _, fault := range faults[:min(len(faults), chaosMostShown)] {
		fmt.Fprintln(&b, fault)
	}
	fmt.Fprintf(&b, "timeline, in seconds since %s:\n", c.epoch.Format("15:04:05.000"))
	for _, p := range chaosPhases {
		fmt.Fprintf(&b, "%6.2f to %6.2f  %s\n", p.from.Seconds(), p.to.Seconds(), p.load)
	}
	for _, e := range c.events {
		fmt.Fprintf(&b, "%s to %s  %-9s %s %s\n", c.clock(e.began), c.clock(e.ended), e.target, e.kind, e.detail)
	}
	fmt.Fprintf(&b, "repeat: make soak DRILL=chaos SOAKFLAGS='-seed %d -runs 1'", c.seed)
	return b.String()
}

// A chaosTally shows how much a run has exercised.
type chaosTally struct {
	operations, flows int
	survived          int // flows that completed although an operation on their path overlapped them
	interrupted       int
	bytes             int
}

func (a *chaosTally) add(c *chaosRun) {
	a.operations += len(c.events)
	for _, f := range c.flows {
		if f.probe {
			continue
		}
		a.flows++
		a.bytes += f.received
		if f.end != endCompleted {
			a.interrupted++
		} else if slices.ContainsFunc(c.events, func(e *chaosEvent) bool { return f.traitsAt(e.target) != 0 && f.overlaps(e.began, e.ended) }) {
			a.survived++
		}
	}
}

// playChaosSeed plays the schedule of a seed and fails the test on any fault.
func playChaosSeed(t *testing.T, seed uint64) *chaosRun {
	c := newChaosRun(t, seed)
	if faults := c.play(chaosPhases, c.schedule()); len(faults) > 0 || t.Failed() {
		t.Error(c.report(faults))
	}
	return c
}

// Overlapping operations lose no byte, end only the connections that the manual names, and leak nothing.
func TestChaos(t *testing.T) {
	t.Parallel()
	var tally chaosTally
	tally.add(playChaosSeed(t, chaosFixedSeed))
	t.Logf("%+v", tally)
	if tally.survived == 0 || tally.interrupted == 0 {
		t.Errorf("the operations did not meet the clients: %+v", tally)
	}
}

// drillChaos plays many seeds.
func drillChaos(t *testing.T, r *report) {
	var (
		mu     sync.Mutex
		tally  chaosTally
		failed []uint64
		all    sync.WaitGroup
	)
	seeds, slots := rounds(20), make(chan struct{}, max(*chaosJobs, 1))
	for i := range seeds {
		seed := *chaosFirstSeed + uint64(i)
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			var c *chaosRun
			passed := t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { c = playChaosSeed(t, seed) })
			r.say("seed %d: %s", seed, map[bool]string{true: "passed", false: "FAILED"}[passed])
			mu.Lock()
			defer mu.Unlock()
			if c != nil {
				tally.add(c)
			}
			if !passed {
				failed = append(failed, seed)
			}
		})
	}
	all.Wait()
	slices.Sort(failed)
	r.goal(fmt.Sprintf("of %d seeds, failed", seeds), len(failed) == 0, strings.TrimSuffix(fmt.Sprint(len(failed), failed), " []"), "0")
	r.fact("operations", harness.Itoa(tally.operations))
	r.fact("requests and connections", harness.Itoa(tally.flows))
	r.fact("of these, completed across an operation", harness.Itoa(tally.survived))
	r.fact("of these, refused or ended early", harness.Itoa(tally.interrupted))
	r.fact("verified by clients", fmt.Sprintf("%.0f MB", harness.MibOf(int64(tally.bytes))))
}

// A run fails for each fault that is planted in it, and for nothing else.
func TestChaosFindsPlantedFaults(t *testing.T) {
	t.Parallel()
	dropByte := func(p []byte) ([]byte, error) { return p[1:], nil }
	doubleByte := func(p []byte) ([]byte, error) { return slices.Concat(p[:1], p), nil }
	endCleanly := func([]byte) ([]byte, error) { return nil, io.EOF }
	abort := func([]byte) ([]byte, error) { return nil, io.ErrClosedPipe }
	plants := []struct {
		client string
		tamper func([]byte) ([]byte, error)
		want   chaosEnd
	}{
		{"TCP download", dropByte, endCorrupted},
		{"HTTP/2 download", dropByte, endCorrupted},
		{"WebSocket download", dropByte, endCorrupted},
		{"HTTP/1.1 download", doubleByte, endCorrupted},
		{"HTTP/1.0 download", endCleanly, endTruncated},
		{"WebSocket download", abort, endCode1012},
	}
	c := newChaosRun(t, chaosFixedSeed)
	planted := make([]*chaosFlow, len(plants))
	var steps []chaosStep
	for i, p := range plants {
		steps = append(steps, chaosStep{run: func(c *chaosRun, _ chaosStep) {
			kind := chaosKinds[slices.IndexFunc(chaosKinds, func(k chaosKind) bool { return k.name == p.client })]
			f := c.newFlow(kind, chaosSteady, c.outer[0], chaosRandom(c.seed, i))
			f.tamper, f.chunked, planted[i] = p.tamper, true, f
			kind.run(c, f)
		}})
	}
	faults := c.play(nil, steps)
	report := c.report(faults)
	for i, p := range plants {
		if f := planted[i]; f.end != p.want || !strings.Contains(report, f.String()) {
			t.Errorf("%v ended as %q; want it reported as %q", f, f.end, p.want)
		}
	}
	if t.Failed() || len(faults) != len(plants) {
		t.Errorf("want the %d planted faults, got:\n%s", len(plants), report)
	}

	base := c.baseUsage()
	leaked, err := harness.Open(harness.Plain, c.outer[0].Addr(), "ws://"+c.outer[0].Addr()+"/spare")
	if err != nil {
		t.Fatal(err)
	}
	defer leaked.Close()
	for _, name := range []string{"gateway_sessions", chaosDescriptors} {
		harness.Eventually(t, harness.Patience, func() bool { return strings.Contains(strings.Join(c.leaks(base), "\n"), name) }, "an open connection does not show in %s", name)
	}
}
