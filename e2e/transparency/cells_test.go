//go:build linux

package transparency

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/webapp"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

var selectedCells = flag.String("cells", "", "run only the cells of the paths whose names match this regular `expression`, and their references")

const (
	maxSlowdown = 1.2

	// A late cell runs again, because the clock of its link takes a second of computing for a timer. A timer delays every
	// attempt. A failed cell runs again only if the machine has stalled, which a heartbeat takes for a lost connection.
	maxAttempts = 3

	// startInterval spreads the starts of all cells over most of a minute, so that they do not compute at once.
	startInterval = 120 * time.Millisecond
)

// A product is a gateway and the file of kzfast.js.
type product struct{ program, library string }

// A path is what lies between a link and the gateway.
type path struct {
	name  string
	route webapp.Route
	cache webapp.Cache
}

// A grid has a cell for each combination, with the standard client and with our library. It adds the direct runs.
type grid struct {
	path      path
	setups    []webapp.Setup
	rates     []webapp.Rate
	workloads []webapp.Workload
}

// A cell is one run of a workload.
type cell struct {
	name, path string
	options    webapp.Option
	workload   webapp.Workload
	rate       webapp.Rate
	run        func() (webapp.Outcome, error)
	references []*cell // the direct run and, for our library, the standard client behind the same gateway

	outcome webapp.Outcome
	done    chan struct{}
}

// run runs the cells of the grids side by side, and returns them.
func (p product) run(t *testing.T, runtime webapp.Runtime, grids []grid) []*cell {
	cells := p.plan(t, runtime, grids)
	longestFirst := func(a, b *cell) int { return cmp.Compare(b.workload.Duration(b.rate), a.workload.Duration(a.rate)) }
	var running sync.WaitGroup
	for _, c := range slices.SortedStableFunc(slices.Values(cells), longestFirst) {
		if c.workload.Duration(c.rate) < time.Minute { // the others only wait
			awaitTurn()
		}
		running.Go(func() {
			if err := c.measure(t); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		})
	}
	running.Wait()
	return cells
}

var starting sync.Mutex

// awaitTurn paces the starts of cells. A timer that is late shows a busy machine, and slows them further.
func awaitTurn() {
	starting.Lock()
	defer starting.Unlock()
	start := time.Now()
	time.Sleep(startInterval)
	time.Sleep(min(10*(time.Since(start)-startInterval), 2*time.Second))
}

// plan starts the servers, and returns the cells. Each follows its references.
func (p product) plan(t *testing.T, runtime webapp.Runtime, grids []grid) (cells []*cell) {
	selected, servers := regexp.MustCompile(*selectedCells), make(map[string]*webapp.Server)
	add := func(name string, path path, setup webapp.Setup, rate webapp.Rate, w webapp.Workload, usesLibrary bool, references ...*cell) *cell {
		if i := slices.IndexFunc(cells, func(c *cell) bool { return c.name == name }); i >= 0 {
			return cells[i]
		}
		key := path.name + "/" + setup.Name
		if servers[key] == nil {
			servers[key] = webapp.NewServer(t, path.route, p.gateway(setup), path.cache, p.library)
		}
		server := servers[key]
		c := &cell{name: name, path: path.name, options: setup.Options, workload: w, rate: rate, references: references, done: make(chan struct{})}
		c.run = func() (webapp.Outcome, error) { return server.Run(t.Context(), runtime, w, rate, usesLibrary) }
		cells = append(cells, c)
		return c
	}
	for _, g := range grids {
		for _, setup := range g.setups {
			for _, rate := range g.rates {
				for _, w := range g.workloads {
					prefix := fmt.Sprintf("%s/%dk/%s/", w.Name, rate/1000, g.path.name)
					if name := prefix + setup.Name; selected.MatchString(name) {
						baseline := add(prefix+direct.Name, g.path, direct, rate, w, false)
						standard := add(name, g.path, setup, rate, w, false, baseline)
						add(name+"/library", g.path, setup, rate, w, true, baseline, standard)
					}
				}
			}
		}
	}
	return cells
}

func (p product) gateway(setup webapp.Setup) *webapp.Gateway {
	if setup == direct {
		return nil
	}
	return &webapp.Gateway{Program: p.program, Options: setup.Options}
}

func (c *cell) measure(t *testing.T) (err error) {
	defer close(c.done)
	for attempt := range maxAttempts {
		if attempt > 0 {
			awaitTurn()
		}
		if c.outcome, err = c.run(); err != nil {
			return err
		}
		for _, r := range c.references {
			<-r.done
		}
		switch {
		case c.isComplete() && slices.ContainsFunc(c.references, c.isSlowerThan):
			t.Logf("%s: an attempt took %v", c.name, c.outcome.Took)
		case !c.isComplete() && c.outcome.Stalled:
			t.Logf("%s: an attempt failed while the machine stalled: %s", c.name, c.outcome.Fields["error"])
		default:
			return nil
		}
	}
	return nil
}

func (c *cell) isComplete() bool {
	return c.outcome.Fields["error"] == "" && c.outcome.Fields["body"] != ""
}

func (c *cell) isSlowerThan(r *cell) bool {
	return r.isComplete() && c.outcome.Took.Seconds() > maxSlowdown*r.outcome.Took.Seconds()
}

func (c *cell) faults() (faults []string) {
	fields := c.outcome.Fields
	if !c.isComplete() {
		return []string{"error: " + fields["error"]}
	}
	want := c.workload.Want()
	for name, got := range fields {
		if strings.HasSuffix(name, "body") && got != want {
			faults = append(faults, fmt.Sprintf("%s%s is %s, want %s", integrity.Marker, name, got, want))
		}
	}
	for _, r := range c.references {
		if c.isSlowerThan(r) {
			faults = append(faults, fmt.Sprintf("took %.2f s, but %s took %.2f s", c.outcome.Took.Seconds(), r.name, r.outcome.Took.Seconds()))
		}
	}
	// TestTransparency compares the standard client with the direct run.
	if len(c.references) < 2 || !c.references[1].isComplete() {
		return faults
	}
	standard := c.references[1].outcome.Fields
	both := maps.Clone(standard)
	maps.Copy(both, fields)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		d := difference{key: c.path + " | " + name, direct: standard[name], gateway: fields[name], options: c.options}
		if d.direct != d.gateway && !slices.ContainsFunc(allowedToLibraries, d.isCoveredBy) {
			faults = append(faults, fmt.Sprintf("%s is %q, but %q for the standard client", name, fields[name], standard[name]))
		}
	}
	return faults
}
