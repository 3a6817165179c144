//go:build linux

package soak

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// The chaos test runs all features together while overlapping operations disturb them. Each file has one job:
//
//	chaos_topology    the gateways and their configurations; chaos_routes has the ways through them
//	chaos_backends    the servers behind the gateways
//	chaos_flow        one request or connection: its seeded bytes, and how it ended
//	chaos_clients     the kinds of clients; chaos_http, chaos_streams and chaos_feed have their protocols
//	chaos_phases      silent, trickling and busy periods
//	chaos_operations  reloads, upgrades, drains, signals, restarts and cuts, and their schedule
//	chaos_world       the operations on DNS, addresses, health checks and the memory limit
//	chaos_peers       the operations after which a member needs its peers
//	chaos_withdrawal  the operation that takes access away; chaos_access has its rules, and chaos_waiting its clients
//	chaos_grants      which operation may end which flow, and how
//	chaos_leaks       gauges, descriptors and goroutines
//	chaos_planted     faults that the verdict has to find
//
// A new operation is a row in chaosOperations, a kind of event, and rows in chaosGrants for the flows that it may end.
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
	t      *testing.T
	seed   uint64
	epoch  time.Time // zero of the timeline
	phases []chaosPhase
	pacer  chaosPacer

	mu     sync.Mutex
	flows  []*chaosFlow // by id
	events []*chaosEvent
	faults []string // other than the ends of flows

	withdrawals map[string]*chaosWithdrawal // by the user name of the guest
	withdrawn   map[chaosWait]int           // clients that a reload has found waiting
}

func newChaosRun(t *testing.T, seed uint64) *chaosRun {
	t.Helper()
	c := &chaosRun{t: t, seed: seed, epoch: time.Now(), withdrawals: make(map[string]*chaosWithdrawal), withdrawn: make(map[chaosWait]int)}
	c.chaosTopology = newChaosTopology(t, c)
	return c
}

// play runs the clients through the phases while the steps are carried out, and returns every fault.
func (c *chaosRun) play(phases []chaosPhase, steps []chaosStep) []string {
	c.awaitRoutes()
	base := c.baseUsage()
	c.epoch, c.phases = time.Now(), phases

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
	c.checkAlarms()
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
			faults = append(faults, fmt.Sprintf("%s %s%v: at the backend: %v", c.clock(f.ended), integrity.Marker, f, *err))
		}
		if f.end != endCompleted && !f.probe && !slices.ContainsFunc(c.events, f.mayBeEndedBy) {
			faults = append(faults, fmt.Sprintf("%s %s%v, begun at %s: %v after %d bytes: %v",
				c.clock(f.ended), integrity.MarkIf(f.end&(endCorrupted|endTruncated) != 0), f, strings.TrimSpace(c.clock(f.began)), f.end, f.received, f.err))
		}
	}
	return faults
}

// report renders faults with all that is needed to understand and repeat them.
func (c *chaosRun) report(faults []string) string {
	var b strings.Builder
	mark := integrity.MarkIf(strings.Contains(strings.Join(faults, "\n"), integrity.Marker)) // not all faults are shown
	fmt.Fprintf(&b, "%sseed %d: %d faults\n", mark, c.seed, len(faults))
	for _, fault := range faults[:min(len(faults), chaosMostShown)] {
		fmt.Fprintln(&b, fault)
	}
	fmt.Fprintf(&b, "timeline, in seconds since %s:\n", c.epoch.Format("15:04:05.000"))
	for _, p := range c.phases {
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

	queued, inHandover, idle int // clients that lost their access in that state
}

func (a *chaosTally) add(c *chaosRun) {
	a.operations += len(c.events)
	a.queued += c.withdrawn[waitQueued]
	a.inHandover += c.withdrawn[waitHandover]
	a.idle += c.withdrawn[waitIdle]
	for _, f := range c.flows {
		if f.probe || f.traits&isGuest != 0 {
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
	faults := c.play(chaosPhases, c.schedule())
	for wait := range chaosWaiters {
		if c.withdrawn[wait] == 0 {
			faults = append(faults, fmt.Sprintf("no client has lost its access while it was %s", wait))
		}
	}
	if len(faults) > 0 || t.Failed() {
		t.Error(c.report(faults))
	}
	return c
}

// Overlapping operations lose no byte, end only the connections that the manual names, and leak nothing.
//
//ci:must-run // overlapping operations lose no byte, and end only the connections that they may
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
	r.fact("withdrawn while queued; in a handover; idle", fmt.Sprintf("%d; %d; %d", tally.queued, tally.inHandover, tally.idle))
	r.fact("verified by clients", fmt.Sprintf("%.0f MB", harness.MibOf(int64(tally.bytes))))
}
