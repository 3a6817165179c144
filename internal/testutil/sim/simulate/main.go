//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// Exit statuses.
const (
	exitClean    = 0
	exitFindings = 1
	exitError    = 2
)

type options struct {
	family, only, scenario string
	until                  string
	seed                   uint64
	duration               time.Duration
	count                  int
	pairs                  bool
	repeat                 int
	workers                int
	timeout, shrink        time.Duration
	list, showKnown        bool
	describe, stale        bool
	knownFile, outDir      string
	cpuProfile             string
}

// A simulation is one invocation of the command.
type simulation struct {
	options
	families []scenario.Family
	known    scenario.Known
	console  *console
	profiles *profiles
}

func main() {
	if !kernel.Available {
		fmt.Fprintln(os.Stderr, "simulate: this binary lacks the overlay; run make simulate")
		os.Exit(exitError)
	}
	if isWorker() {
		os.Exit(serve(families()))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	status := run(ctx, os.Args[1:], families(), os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

func run(ctx context.Context, args []string, families []scenario.Family, stdout, stderr io.Writer) (status int) {
	o, ok := parseFlags(args, stderr)
	if !ok {
		return exitError
	}
	sim := &simulation{options: o, families: families, console: newConsole(stdout), profiles: &profiles{file: o.cpuProfile}}
	failed, err := sim.run(ctx)
	if err = errors.Join(err, sim.profiles.write()); err != nil {
		fmt.Fprintln(stderr, "simulate:", err)
	}
	switch {
	case failed:
		return exitFindings
	case err != nil:
		return exitError
	}
	return exitClean
}

func parseFlags(args []string, stderr io.Writer) (o options, ok bool) {
	flags := flag.NewFlagSet("simulate", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&o.family, "family", "all", "the `families` to run, separated by commas; they share the time equally")
	flags.StringVar(&o.only, "only", "", "generate only scenarios that match a `pattern`, such as 'path=tunnel,relay event!=none'")
	flags.StringVar(&o.scenario, "scenario", "", "run one `scenario`, such as 'sessions 17 path=tunnel', and print its timeline")
	flags.Uint64Var(&o.seed, "seed", 0, "the seed of the generator (default: a fresh one)")
	flags.DurationVar(&o.duration, "duration", 0, "start no scenario after this time (default: 1m, unless -count or -pairs is set)")
	flags.IntVar(&o.count, "count", 0, "stop each family after this many scenarios")
	flags.BoolVar(&o.pairs, "pairs", false, "stop each family when all its pairs of values are covered")
	flags.StringVar(&o.until, "until", "", "stop at the first finding with this `symptom`, or with 'any', that is not a known fault")
	flags.IntVar(&o.repeat, "repeat", 0, "run the -scenario, or -count generated ones, `n` more times, and compare the outcomes")
	flags.IntVar(&o.workers, "workers", 1, "the number of scenarios that run at once")
	flags.DurationVar(&o.timeout, "timeout", 5*time.Minute, "the real time after which a scenario counts as a hang")
	flags.DurationVar(&o.shrink, "shrink", 30*time.Second, "the real time for shrinking all failures; 0 turns it off")
	flags.BoolVar(&o.list, "list", false, "print each finding on one line with all values, instead of shrunk scenarios and timelines")
	flags.BoolVar(&o.showKnown, "show-known", false, "report known faults like other findings; they still do not fail the run")
	flags.BoolVar(&o.stale, "stale", false, "name the lines of the list of known faults that nothing has matched")
	flags.BoolVar(&o.describe, "describe", false, "print the dimensions and exclusions of the families, and run nothing")
	flags.StringVar(&o.knownFile, "known", "internal/testutil/sim/known.txt", "the `file` that lists the known faults; empty for none")
	flags.StringVar(&o.outDir, "out", "bin/timelines", "the `directory` for the timelines of failures")
	flags.StringVar(&o.cpuProfile, "cpuprofile", "", "write a CPU profile of the workers to this `file`")
	if flags.Parse(args) != nil {
		return o, false
	}
	if flags.NArg() > 0 || o.workers < 1 || o.count < 0 || o.repeat < 0 || o.duration < 0 || o.timeout <= 0 {
		fmt.Fprintln(stderr, "simulate takes no arguments and no negative numbers, and needs a worker and a timeout")
		flags.Usage()
		return o, false
	}
	seeded := false
	flags.Visit(func(f *flag.Flag) { seeded = seeded || f.Name == "seed" })
	if !seeded {
		o.seed = rand.Uint64N(1e9)
	}
	if o.duration == 0 && o.count == 0 && !o.pairs {
		o.duration = time.Minute
	}
	return o, true
}

// run reports whether there is a finding that is not on the list of known faults.
func (sim *simulation) run(ctx context.Context) (failed bool, err error) {
	if err := sim.load(); err != nil {
		return false, err
	}
	switch {
	case sim.describe:
		return false, sim.describeFamilies()
	case sim.repeat > 0:
		return sim.runRepeatedly(ctx)
	case sim.scenario != "":
		return sim.runOne(ctx)
	}
	return sim.search(ctx)
}

// load validates the families, and reads the list of known faults.
func (sim *simulation) load() error {
	for _, f := range sim.families {
		if err := f.Validate(); err != nil {
			return err
		}
	}
	if sim.knownFile == "" {
		return nil
	}
	text, err := os.ReadFile(sim.knownFile)
	if err != nil {
		return err
	}
	sim.known, err = scenario.ParseKnown(sim.knownFile, string(text), sim.families)
	return err
}

// runOne runs the scenario of the flag, and prints its whole timeline.
func (sim *simulation) runOne(ctx context.Context) (failed bool, err error) {
	f, s, err := scenario.Parse(sim.families, sim.scenario)
	if err != nil {
		return false, err
	}
	r := sim.newRunner()
	defer r.close()
	res, err := r.run(ctx, s)
	if err != nil {
		return false, err
	}
	sim.console.printf("%s", f.FormatAll(s))
	sim.console.printLines("  ", res.Timeline)
	sim.console.printLines("exception: ", res.Excused)
	sim.console.printLines("counted: ", res.Counted)
	for _, finding := range res.Findings {
		sim.console.printf("%s %s: %s", sim.verdict(s, finding.Symptom), finding.Symptom, finding.Detail)
	}
	sim.console.printf("findings: %d; CPU time: %v; peak memory: %d MB", len(res.Findings), round(res.CPU), res.PeakRSS>>20)
	return sim.hasUnknown(s, res.Outcome), nil
}
